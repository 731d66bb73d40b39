//! Integration tests on a real disk: openraft's storage suite, golden bytes, crashes, corruption and newer formats.

mod backlog;
mod damage;
mod fixtures;
mod flips;
mod golden;
mod kill;
mod newer_formats;
mod replay;
mod suite;
