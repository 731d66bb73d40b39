//! Small SVG line charts, with evenly spaced labels on the x axis and a logarithmic y axis.

use std::fmt::Write as _;

const WIDTH: f64 = 560.0;
const HEIGHT: f64 = 300.0;
const MARGIN_LEFT: f64 = 64.0;
const MARGIN_RIGHT: f64 = 110.0;
const MARGIN_TOP: f64 = 34.0;
const MARGIN_BOTTOM: f64 = 40.0;
/// Distinguishable with red-green colour blindness.
const COLOURS: [&str; 3] = ["#0072b2", "#d55e00", "#009e73"];

/// One line of a chart: its name, and a positive value for each x axis label.
pub(crate) type Line = (&'static str, Vec<f64>);

pub(crate) fn chart(title: &str, axis: &[String], lines: &[Line]) -> String {
    let values = || lines.iter().flat_map(|(_, values)| values).copied();
    let lowest = values().fold(f64::INFINITY, f64::min).max(1e-9).log10().floor();
    let highest = values().fold(1e-9, f64::max).log10().ceil().max(lowest + 1.0);
    let to_x = |index: usize| {
        MARGIN_LEFT + (WIDTH - MARGIN_LEFT - MARGIN_RIGHT) * index_to_f64(index) / index_to_f64(axis.len().max(2) - 1)
    };
    let to_y = |value: f64| {
        let share = (value.max(1e-9).log10() - lowest) / (highest - lowest);
        HEIGHT - MARGIN_BOTTOM - (HEIGHT - MARGIN_TOP - MARGIN_BOTTOM) * share
    };
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" font-family=\"sans-serif\" \
         font-size=\"12\">\n<rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n<text x=\"{MARGIN_LEFT}\" y=\"20\" \
         font-weight=\"bold\">{title}</text>\n"
    );
    let mut power = lowest;
    while power <= highest {
        let (y, end) = (to_y(10_f64.powf(power)), WIDTH - MARGIN_RIGHT);
        let _ = writeln!(
            svg,
            "<path d=\"M{MARGIN_LEFT} {y:.1}H{end}\" stroke=\"#ddd\"/><text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\">{}</text>",
            MARGIN_LEFT - 6.0,
            y + 4.0,
            10_f64.powf(power)
        );
        power += 1.0;
    }
    for (index, label) in axis.iter().enumerate() {
        let (x, y) = (to_x(index), HEIGHT - MARGIN_BOTTOM + 18.0);
        let _ = writeln!(
            svg,
            "<text x=\"{x:.1}\" y=\"{y}\" text-anchor=\"middle\">{label}</text>"
        );
    }
    for ((name, values), colour) in lines.iter().zip(COLOURS.iter().cycle()) {
        let points: Vec<_> = values
            .iter()
            .enumerate()
            .map(|(index, value)| format!("{:.1},{:.1}", to_x(index), to_y(*value)))
            .collect();
        let _ = writeln!(
            svg,
            "<polyline points=\"{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"2\"/>",
            points.join(" ")
        );
        if let Some(last) = values.last() {
            let (x, y) = (WIDTH - MARGIN_RIGHT + 8.0, to_y(*last) + 4.0);
            let _ = writeln!(svg, "<text x=\"{x}\" y=\"{y:.1}\" fill=\"{colour}\">{name}</text>");
        }
    }
    svg + "</svg>\n"
}

fn index_to_f64(index: usize) -> f64 {
    u32::try_from(index).map_or(f64::MAX, f64::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tenfold_value_is_one_grid_line_higher() {
        let axis = ["1", "2", "3"].map(str::to_owned);
        let svg = chart("t", &axis, &[("writes", vec![10.0, 100.0, 1_000.0])]);
        // From the bottom at 260 to the top at 34, in equal steps.
        assert!(svg.contains("points=\"64.0,260.0 257.0,147.0 450.0,34.0\""), "{svg}");
    }
}
