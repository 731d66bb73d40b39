//! The store on a real disk: openraft's own suite, golden bytes, crashes, damage, snapshots, reads.

mod damage;
mod fixtures;
mod flips;
mod golden;
mod kill;
mod newer_formats;
mod suite;
