//! The options of a request (such as `undoWindow` and `publishAt`), and the `with_options!` macro that adds them to
//! every spec that has them. The options remain top-level fields, both in manifests and in Rust.

/// The undo and scheduling options of a request, as written in a manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PublishingOptions {
    /// How long after publishing the change can be undone, such as `1h`.
    pub undo_window: Option<String>,
    /// Whether a failed rollout or watch undoes the change.
    pub auto_undo: bool,
    /// The earliest time to publish, in RFC 3339.
    pub publish_at: Option<String>,
    /// Whether the change goes ahead of others in a rollout.
    pub urgent: bool,
    /// How long after publishing the change is taken back. For a standby change, the longest activation.
    pub expires_after: Option<String>,
    /// The name under which the approved change waits for a reviewer to activate it.
    pub standby: Option<String>,
    /// How long after submission a standby change can be activated.
    pub available_for: Option<String>,
}

/// Declares a struct with a field for each option, and accessors that get and set the fields as one [`PublishingOptions`].
///
/// The leading `request:`, `config_set:` or `edit:` selects the field descriptions and schema constraints. An `edit`
/// has no constraints, because admission writes its options. Fields in `after_options` are serialized after the options.
macro_rules! with_options {
    (request: $($item:tt)*) => { with_options!(@declare request = true, set = false, edit = false; $($item)*); };
    (config_set: $($item:tt)*) => { with_options!(@declare request = false, set = true, edit = false; $($item)*); };
    (edit: $($item:tt)*) => { with_options!(@declare request = false, set = false, edit = true; $($item)*); };
    (
        @declare request = $request:tt, set = $set:tt, edit = $edit:tt;
        $(#[$($attribute:tt)*])* pub struct $name:ident { $($before:tt)* } $(after_options { $($after:tt)* })?
    ) => {
        $(#[$($attribute)*])*
        pub struct $name {
            $($before)*
            #[cfg_attr($request,
                doc = "How long after publishing the requester or any reviewer can undo the change alone, such as `1h`; `0s` for no",
                doc = "undo. Default: `workflow.defaultUndoWindow`.")]
            #[cfg_attr($set,
                doc = "The undo window of each edit's request, such as `1h`; `0s` for no undo. Changing it replaces an open request.",
                doc = "Default: `workflow.defaultUndoWindow`.")]
            #[cfg_attr($edit, doc = "`spec.undoWindow` at the time of the edit.")]
            #[cfg_attr(not($edit), schemars(regex(pattern = r"^([0-9]+[dhms])+$"), length(max = 32)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub undo_window: Option<String>,

            #[cfg_attr($request,
                doc = "Undo the change automatically if its rollout or watch fails. Default: `workflow.autoUndo`.")]
            #[cfg_attr($set,
                doc = "Undo an edit automatically if its rollout or watch fails. Changing it replaces an open request.",
                doc = "Default: `workflow.autoUndo`.")]
            #[cfg_attr($edit, doc = "`spec.autoUndo` at the time of the edit.")]
            #[serde(default, skip_serializing_if = "std::ops::Not::not")]
            pub auto_undo: bool,

            #[cfg_attr($request,
                doc = "Publish no earlier than this time, in RFC 3339, as `YYYY-MM-DDThh:mm:ssZ`. Default: once approved.")]
            #[cfg_attr($set,
                doc = "Publish no earlier than this time, in RFC 3339. Changing it replaces an open request; edits after that time ignore",
                doc = "it. Default: once approved.")]
            #[cfg_attr($edit, doc = "`spec.publishAt` at the time of the edit, unless it was already in the past.")]
            #[cfg_attr(not($edit), schemars(length(max = 64)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub publish_at: Option<String>,

            #[cfg_attr(not($edit),
                doc = "Go ahead of other changes in a rollout, soak only briefly, and pass a freeze that the requester and approvers",
                doc = "could lift. Default: false.")]
            #[cfg_attr($edit, doc = "`spec.urgent` at the time of the edit.")]
            #[serde(default, skip_serializing_if = "std::ops::Not::not")]
            pub urgent: bool,

            #[cfg_attr(not($edit),
                doc = "Take the change back this long after publishing, such as `1h`: at most `30d`. With `standby`, the longest",
                doc = "activation. Default: never, or `1h` with `standby`.")]
            #[cfg_attr($edit, doc = "`spec.expiresAfter` at the time of the edit.")]
            #[cfg_attr(not($edit), schemars(regex(pattern = r"^([0-9]+[dhms])+$"), length(max = 32)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub expires_after: Option<String>,

            #[cfg_attr(not($edit),
                doc = "Keep the approved change under this name, such as `payments-off`, instead of publishing it. Any human reviewer",
                doc = "can then activate it alone with `kubectl confman activate`.")]
            #[cfg_attr($edit, doc = "`spec.standby` at the time of the edit.")]
            #[cfg_attr(not($edit), schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"), length(max = 63)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub standby: Option<String>,

            #[cfg_attr(not($edit),
                doc = "How long after submission the standby change can be activated: at most `366d`. Only with `standby`.",
                doc = "Default: `90d`.")]
            #[cfg_attr($edit, doc = "`spec.availableFor` at the time of the edit.")]
            #[cfg_attr(not($edit), schemars(regex(pattern = r"^([0-9]+[dhms])+$"), length(max = 32)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub available_for: Option<String>,
            $($($after)*)?
        }

        impl $name {
            /// Returns the undo and scheduling options.
            pub fn options(&self) -> PublishingOptions {
                PublishingOptions {
                    undo_window: self.undo_window.clone(),
                    auto_undo: self.auto_undo,
                    publish_at: self.publish_at.clone(),
                    urgent: self.urgent,
                    expires_after: self.expires_after.clone(),
                    standby: self.standby.clone(),
                    available_for: self.available_for.clone(),
                }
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
