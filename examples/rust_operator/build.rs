// SPDX-License-Identifier: Apache-2.0
//! Binds the plugin to its own symbols. A library of the host would otherwise replace a
//! `#[no_mangle]` function of the same name.

pub fn main() {
    println!("cargo:rustc-cdylib-link-arg=-Wl,-Bsymbolic");
}
