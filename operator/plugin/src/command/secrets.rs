//! The flags with which `get` and `export` are told what to do with secrets. No other command prints one.

use confman_api::effective::EffectiveValueView;

use crate::failure::{Failure, FailureKind};
use crate::text::shown_keys;

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct SecretArgs {
    /// Print secrets. This needs the role `secretReader`, or for a machine the role `viewer`.
    #[arg(long)]
    show_secrets: bool,
    /// Print a mask for each secret, where it would otherwise be an error.
    #[arg(long, conflicts_with = "show_secrets")]
    mask_secrets: bool,
}

impl SecretArgs {
    /// Whether the nodes are asked to leave secrets out.
    pub(super) const fn masks(self) -> bool {
        !self.show_secrets
    }

    /// Fails if `values` have a mask that the user has not asked for, since a program would take it for the value.
    pub(super) fn check_output(self, values: &[EffectiveValueView]) -> Result<(), Failure> {
        let secrets: Vec<_> = values.iter().filter(|it| it.sensitive).map(|it| &it.key).collect();
        if secrets.is_empty() || self.show_secrets || self.mask_secrets {
            return Ok(());
        }
        Err(FailureKind::Usage.with_message(format!(
            "nothing was written, because these keys are secret: {}.\n--show-secrets prints them, if you have the role \
             secretReader; --mask-secrets prints masks instead",
            shown_keys(secrets)
        )))
    }
}
