// SPDX-License-Identifier: Apache-2.0
//! smooth: the average of the numbers of each key, in which the newest ones weigh most.
mod leat;
mod leat_keyed;

use leat::{Context, Param, Record, Status};
use leat_keyed::{Key, KeyedDescription, KeyedOperator};

struct Smooth {
    weight: f64,
}

stored! {
    /// The state of a key. It is zero for a new one.
    struct State {
        seen: bool,
        average: f64,
    }
}

fn number(text: &[u8]) -> Option<f64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

impl KeyedOperator for Smooth {
    type State = State;
    const HAS_MEMBERS: bool = true;

    fn init(ctx: &mut Context) -> Result<Smooth, Status> {
        let weight = ctx.param_double("weight");
        assert!(weight > 0.0 && weight <= 1.0, "\"weight\" must be above 0, and at most 1");
        Ok(Smooth { weight })
    }

    fn process(&self, key: &mut Key<State>, record: &Record) -> Result<(), Status> {
        let number = number(record.value()).ok_or_else(|| key.fail(leat::ERR_RECORD, "the value is not a number"))?;
        let average = if key.state.seen { key.state.average * (1.0 - self.weight) + number * self.weight } else { number };
        key.state = State { seen: true, average };
        key.forward(0, record, format!("{average:.2}").as_bytes())
    }
}

static PARAMS: [Param; 2] = [
    Param {
        name: text!("weight"),
        kind: leat::PARAM_DOUBLE,
        default: text!("0.2"),
        summary: text!("how much the newest number counts, up to 1"),
    },
    leat::NO_PARAM,
];

static DESCRIPTION: KeyedDescription<Smooth> =
    KeyedDescription::new([text!("smooth"), text!("2.0.0"), text!("averages in which the newest numbers weigh most")], &PARAMS);

#[no_mangle]
extern "C" fn leat_operator_entry() -> &'static KeyedDescription<Smooth> {
    &DESCRIPTION
}
