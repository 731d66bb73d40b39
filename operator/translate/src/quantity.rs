//! Kubernetes quantities, such as `10Gi`.

use kube_quantity::ParsedQuantity;

/// Returns the number that `text` stands for, or `None` if it is malformed.
pub fn parse_quantity(text: &str) -> Option<f64> {
    // The library takes the `E` of exabytes for the start of an exponent, unless another exponent precedes it.
    let text = match text.split_once('E') {
        Some((number, binary @ ("" | "i"))) => format!("{number}e0E{binary}"),
        _ => text.to_owned(),
    };
    ParsedQuantity::try_from(text).ok()?.to_bytes_f64()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_compare_by_value() {
        let ordered = [
            "900", "1k", "1Ki", "1M", "129e6", "0.5Gi", "1G", "1024Mi", "1.5Gi", "10Gi", "1Ti", "1E", "1Ei",
        ];
        let numbers = ordered.map(|text| parse_quantity(text).expect(text));
        assert!(numbers.is_sorted_by(|left, right| left < right), "{numbers:?}");
    }

    #[test]
    fn spellings_of_one_size_differ_by_less_than_a_byte() {
        for pair in [["1Gi", "1024Mi"], ["1.1Gi", "1181116006400m"]] {
            let [left, right] = pair.map(|text| parse_quantity(text).expect(text));
            assert!((left - right).abs() < 1.0, "{pair:?}");
        }
    }

    #[test]
    fn malformed_quantity_has_no_value() {
        assert_eq!(["", "1GB", "ten"].map(parse_quantity), [None; 3]);
    }
}
