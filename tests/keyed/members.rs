// SPDX-License-Identifier: Apache-2.0
//! members.cpp in Rust.
mod leat;
mod leat_keyed;

use leat::{Context, Record, Status};
use leat_keyed::{Key, KeyedDescription, KeyedOperator, Stored, Text};

stored! {
    struct State {
        total: i64,
        mean: f64,
        hours: [u16; 2],
        level: u32,
        grid: [[u8; 2]; 2],
        shop: Text<3>,
        seen: bool,
    }
}

struct Mine;

impl KeyedOperator for Mine {
    type State = State;
    const HAS_MEMBERS: bool = true;
    const STATE_FORMAT: u32 = 1;
    const HAS_UPGRADE: bool = true;

    fn init(_ctx: &mut Context) -> Result<Mine, Status> {
        Ok(Mine)
    }

    fn process(&self, key: &mut Key<State>, record: &Record) -> Result<(), Status> {
        key.emit(0, key.state.shop.bytes());
        key.state.total += 1;
        key.state.shop = Text::new(record.value()).expect("the shop is too long");
        Ok(())
    }

    fn upgrade(&self, key: &mut Key<State>, _old_format: u32, old: &[u8]) -> Result<(), Status> {
        assert!(key.bytes() != b"fail", "asked to fail");
        key.state.total = 100 * i64::read(old);
        Ok(())
    }
}

static DESCRIPTION: KeyedDescription<Mine> = KeyedDescription::new([text!("mine"), text!(""), text!("has members")], &[]);

#[no_mangle]
extern "C" fn leat_operator_entry() -> &'static KeyedDescription<Mine> {
    &DESCRIPTION
}
