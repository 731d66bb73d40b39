//! The `with_options!` macro, which adds a request's options (such as `undoWindow` and `publishAt`) to every body that
//! has them.
//!
//! The options are top-level members in JSON. With `#[serde(flatten)]`, `deny_unknown_fields` would not work.

/// Declares a struct with a field for each option, and accessors that get and set the fields as one `PublishingOptions`.
///
/// The leading `body:` (a request) or `view:` (a response) selects the field descriptions. Fields in `after_options` are
/// serialized after the options.
macro_rules! with_options {
    (body: $($item:tt)*) => { with_options!(@declare is_body = true; $($item)*); };
    (view: $($item:tt)*) => { with_options!(@declare is_body = false; $($item)*); };
    (
        @declare is_body = $is_body:tt;
        $(#[$($attribute:tt)*])* pub struct $name:ident { $($before:tt)* } $(after_options { $($after:tt)* })?
    ) => {
        $(#[$($attribute)*])*
        pub struct $name {
            $($before)*
            #[cfg_attr($is_body,
                doc = "How long after publication the requester or any reviewer can undo the change without review, such as `1h`. `0s`",
                doc = "opts out of the namespace's default.",
                schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "1h"))]
            #[cfg_attr(not($is_body),
                doc = "How long after publication the requester or any reviewer can undo the change without review. Part of the",
                doc = "digest.",
                schema(value_type = Option<String>, example = "1h"))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub undo_window: Option<confman_core::ids::Period>,

            #[cfg_attr($is_body, doc = "Lets the operator undo the change within the undo window if its rollout or watch fails.")]
            #[cfg_attr(not($is_body), doc = "Whether the operator may undo the change if its rollout or watch fails. Part of the digest.")]
            #[serde(default, skip_serializing_if = "std::ops::Not::not")]
            pub auto_undo: bool,

            #[cfg_attr($is_body, doc = "Publishes the change at this time, once it is approved.")]
            #[cfg_attr(not($is_body), doc = "The earliest time at which the change is published. Part of the digest.")]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schema(value_type = Option<String>, format = DateTime)]
            pub publish_at: Option<confman_core::ids::Timestamp>,

            /// Whether the change goes ahead of others in a rollout, soaks only briefly, and passes a freeze that its
            /// requester and approvers could lift.
            #[serde(default, skip_serializing_if = "std::ops::Not::not")]
            pub urgent: bool,

            /// How long after publication the change is taken back, at most `30d`. For a standby change, the longest
            /// activation; by default `1h`.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "1h")]
            pub expires_after: Option<confman_core::ids::Period>,

            /// The name under which the approved change waits for a reviewer to activate it.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schema(value_type = Option<String>, example = "payments-off")]
            pub standby: Option<confman_core::ids::StandbyName>,

            /// How long after submission a standby change can be activated, at most `366d`; by default `90d`.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "90d")]
            pub available_for: Option<confman_core::ids::Period>,
            $($($after)*)?
        }

        impl $name {
            /// Returns the undo and scheduling options.
            pub fn options(&self) -> PublishingOptions {
                let Self { undo_window, auto_undo, publish_at, urgent, expires_after, standby, available_for, .. } = *self;
                PublishingOptions { undo_window, auto_undo, publish_at, urgent, expires_after, standby, available_for }
            }

            /// Replaces the undo and scheduling options.
            #[must_use]
            pub fn with_options(self, options: PublishingOptions) -> Self {
                let PublishingOptions { undo_window, auto_undo, publish_at, urgent, expires_after, standby, available_for } = options;
                Self { undo_window, auto_undo, publish_at, urgent, expires_after, standby, available_for, ..self }
            }
        }
    };
}

pub(crate) use with_options;
