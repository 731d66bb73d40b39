//! Tests the budget of the remembered answers about marked keys.

use super::*;

#[test]
fn answers_of_the_root_are_forgotten_once_they_fill_the_budget() {
    let mut cluster = start("ada");
    let marking = r#"{"properties":{"password":{"x-confman-sensitive":true}}}"#;
    declare(&mut cluster, "a", with_schema(marking));
    // A quarter of this is for answers.
    let limits = CacheLimits {
        schema_bytes: 1 << 20,
        ..CACHE_LIMITS
    };
    let validator = Validator::new(Arc::<OfflineHost>::clone(&cluster.host), limits);
    let (state, root) = (cluster.state(), NamespacePath::root());
    let is_marked = |name: &str| {
        let marked = validator.marked_keys_in(state, &root).expect("a valid schema");
        marked.contains(&key(name))
    };
    // The revision rises when answers are forgotten, so that views which depend on them leave their cache.
    let revision_after = |distinct: usize| {
        for number in 0..2_000 {
            assert!(!is_marked(&format!("{:k>200}", number % distinct)));
        }
        assert!(is_marked("password"));
        validator.secrecy_revision(state, &root).expect("a valid schema")
    };

    let first = revision_after(1);
    assert_eq!(revision_after(100), first);
    assert!(revision_after(2_000) > first);
}
