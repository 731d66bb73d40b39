//! Tests webhook delivery against real receivers over real sockets.

mod attempts;
mod outbox;
mod receiver;
mod rotation;
mod secret_sweep;
mod status;
mod verify;
