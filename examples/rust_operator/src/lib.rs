// SPDX-License-Identifier: Apache-2.0
//! smooth: the average of the numbers of each key, in which the newest ones weigh most.
mod leat;

use leat::{Context, Description, Operator, Param, Record, Status, Store, StoreSpec};

struct Smooth {
    weight: f64,
    averages: Store, // key -> its average, an f64
}

fn number(text: &[u8]) -> Option<f64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

impl Operator for Smooth {
    fn init(ctx: &mut Context) -> Result<Smooth, Status> {
        ctx.declare_input(0, leat::PORT_NEEDS_ORDER, i64::MAX);
        ctx.declare_output(0, leat::PORT_KEEPS_KEY, 0);
        let weight = ctx.param_double("weight");
        if !(weight > 0.0 && weight <= 1.0) {
            return Err(ctx.fail(leat::ERR_FATAL, "\"weight\" must be above 0, and at most 1"));
        }
        Ok(Smooth { weight, averages: ctx.store("averages")? })
    }

    fn process(&mut self, ctx: &mut Context, record: &Record) -> Result<(), Status> {
        let number = match number(record.value()) {
            Some(number) => number,
            None => return Err(ctx.fail(leat::ERR_RECORD, "the value is not a number")),
        };
        let average = match self.averages.get(record.key())? {
            None => number,
            Some(kept) => match <[u8; 8]>::try_from(kept) {
                Ok(bytes) => f64::from_le_bytes(bytes) * (1.0 - self.weight) + number * self.weight,
                Err(_) => return Err(ctx.fail(leat::ERR_FATAL, "an average is not 8 bytes long")),
            },
        };
        self.averages.put(record.key(), &average.to_le_bytes())?;
        ctx.forward(0, record, format!("{average:.2}").as_bytes())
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

static STORES: [StoreSpec; 2] = [
    StoreSpec { name: text!("averages"), summary: text!("a key -> its average"), format: 0 },
    leat::NO_STORE,
];

static DESCRIPTION: Description<Smooth> = Description::new(
    [text!("smooth"), text!("1.0.0"), text!("averages in which the newest numbers weigh most")],
    &PARAMS,
    &STORES,
);

#[no_mangle]
extern "C" fn leat_operator_entry() -> &'static Description<Smooth> {
    &DESCRIPTION
}
