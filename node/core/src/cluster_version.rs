//! Cluster versions that changed rules.

/// From here on, rules apply to effective views rather than to a namespace's own keys.
pub const EFFECTIVE_VIEWS: u16 = 3;
