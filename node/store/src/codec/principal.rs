//! Protobuf conversions for principals and actors.

use confman_core::access::Role;
use confman_core::principal::{Actor, Principal, PrincipalKind};

use super::CodecError;
use super::field::{Tagged, decode_repeated, required, tags};
use super::proto::{ActorBody, PrincipalBody};
use super::writer::{Writer, fields};

tags!(PrincipalKind, "principal kind": User = 1, Group = 2, ServiceAccount = 3, ApiKey = 4);
tags!(Role, "role": Viewer = 1, Editor = 2, Publisher = 3, Admin = 4, SecretReader = 5);

impl From<&Principal> for PrincipalBody {
    fn from(principal: &Principal) -> Self {
        let Principal { kind, realm, name } = principal;
        Self {
            kind: kind.tag(),
            realm: realm.as_str().to_owned(),
            name: name.as_str().to_owned(),
        }
    }
}

impl Writer<'_> {
    /// Writes a `PrincipalBody`.
    pub(super) fn principal(&mut self, field: u32, principal: &Principal) {
        let Principal { kind, realm, name } = principal;
        let body = fields(|out| {
            out.number(1, kind.tag());
            out.text(2, realm);
            out.text(3, name);
        });
        self.message(field, &body);
    }

    /// Writes a repeated or an optional `PrincipalBody`.
    pub(super) fn principals<'p>(&mut self, field: u32, principals: impl Iterator<Item = &'p Principal>) {
        for principal in principals {
            self.principal(field, principal);
        }
    }

    /// Writes an `ActorBody`.
    pub(super) fn actor(&mut self, field: u32, actor: &Actor) {
        let Actor { principal, groups, ip } = actor;
        let body = fields(|out| {
            out.principal(1, principal);
            out.principals(2, groups.iter());
            out.optional_text(3, ip.as_deref());
        });
        self.message(field, &body);
    }
}

impl TryFrom<PrincipalBody> for Principal {
    type Error = CodecError;
    fn try_from(body: PrincipalBody) -> Result<Self, CodecError> {
        let PrincipalBody { kind, realm, name } = body;
        Ok(Self {
            kind: PrincipalKind::from_tag(kind)?,
            realm: realm.into(),
            name: name.into(),
        })
    }
}

impl TryFrom<ActorBody> for Actor {
    type Error = CodecError;
    fn try_from(body: ActorBody) -> Result<Self, CodecError> {
        let ActorBody { principal, groups, ip } = body;
        Ok(Self {
            principal: required(principal, "actor.principal")?.try_into()?,
            groups: decode_repeated(groups)?,
            ip: ip.map(Into::into),
        })
    }
}
