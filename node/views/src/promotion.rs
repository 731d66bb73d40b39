//! Prepares the promotion of values from one namespace to another. The client submits the result as an ordinary request.

pub mod plan;
pub mod source;

#[cfg(test)]
mod tests {
    use confman_api::problem::Problem;
    use confman_api::promotion::{PromotionPlanView, PromotionSourceBody, PromotionSourceView};
    use confman_core::access::Role;
    use confman_testing::builders::{governance, path, request_id, value};
    use confman_testing::world::World;

    use super::{plan, source};
    use crate::fixture::{FILE, User, ask, publish, world_with_edited_file};

    fn read_source(world: &World, id: &str) -> Result<PromotionSourceView, Problem> {
        let query = PromotionSourceBody {
            namespace: path("/payments"),
            request: Some(request_id(id)),
            keys: Vec::new(),
        };
        ask(world, |gate| source::read(gate, &User("ada"), &query))
    }

    /// Promotes the change from `a=1` to `a=2` to a namespace whose file has `text`.
    fn promote_to(text: &str) -> PromotionPlanView {
        let mut world = world_with_edited_file();
        let roles: &[(Role, &[&str])] = &[(Role::Editor, &["ada"]), (Role::Publisher, &["bob"])];
        world.add_namespace("/prod", governance(roles));
        publish(&mut world, "r3", "prod", FILE, text);
        let edits = read_source(&world, "r2").expect("a published request").edits;
        let edits = plan::parse_edits(edits).expect("values");
        ask(&world, |gate| plan::plan_edits(gate, &path("/prod"), edits))
    }

    #[test]
    fn target_gets_the_edit_and_keeps_its_other_lines() {
        let planned = promote_to("a=1\nb=1\nc=9\n");
        assert_eq!((planned.changes.len(), planned.conflicts.len()), (1, 0));
        let after = planned.changes[0].after.as_ref().expect("no deletion");
        assert_eq!(after.to_value().expect("a value"), value("a=2\nb=1\nc=9\n"));
        assert_eq!(planned.changes[0].expected_version, 1);
    }

    #[test]
    fn own_value_in_the_edited_line_conflicts_unless_it_is_the_promoted_one() {
        let counts = |planned: PromotionPlanView| (planned.changes.len(), planned.conflicts.len());
        assert_eq!(counts(promote_to("a=7\nb=1\nc=9\n")), (0, 1));
        assert_eq!(counts(promote_to("a=2\nb=1\nc=9\n")), (0, 0));
    }

    #[test]
    fn open_request_cannot_be_promoted() {
        let mut world = world_with_edited_file();
        world.submit("ada", "r3", "1").expect("a submission");
        let problem = read_source(&world, "r3").expect_err("a refusal");
        assert_eq!((problem.status, problem.field.as_deref()), (409, Some("request")));
    }
}
