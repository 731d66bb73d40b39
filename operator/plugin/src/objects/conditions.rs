//! Reads the status conditions of Confman's objects.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

pub(crate) fn find<'c>(conditions: &'c [Condition], type_: &str) -> Option<&'c Condition> {
    conditions.iter().find(|condition| condition.type_ == type_)
}

pub(crate) fn find_true<'c>(conditions: &'c [Condition], type_: &str) -> Option<&'c Condition> {
    find(conditions, type_).filter(|condition| condition.status == "True")
}
