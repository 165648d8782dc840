//! IP addresses with a prefix length, parsed from forms such as `192.168.1.5/24`, `fd00::1` and
//! `3232235781`.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The addresses of carrier-grade NAT (RFC 6598).
pub(crate) const SHARED_ADDRESS_SPACE: &str = "100.64.0.0/10";

/// An IP address and its network prefix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Address {
    pub(crate) is_v6: bool,
    pub(crate) value: u128,
    /// The prefix length in bits.
    pub(crate) prefix: u32,
    /// Whether the input had no prefix length.
    pub(crate) has_no_prefix: bool,
}

impl Address {
    /// Parses an address or a number, with an optional prefix length, netmask or hostmask. A number
    /// is IPv4 if it fits.
    pub(crate) fn parse(text: &str) -> Option<Address> {
        Address::parse_as(text, false).or_else(|| Address::parse_as(text, true))
    }

    /// Like `parse`, but for one IP version only.
    pub(crate) fn parse_as(text: &str, is_v6: bool) -> Option<Address> {
        let (address, suffix) = text.split_once('/').map_or((text, None), |(a, s)| (a, Some(s)));
        let value = match address.parse() {
            Ok(IpAddr::V4(a)) if !is_v6 => u32::from(a).into(),
            Ok(IpAddr::V6(a)) if is_v6 => a.into(),
            _ => address.parse().ok().filter(|_| !address.starts_with('+'))?,
        };
        let mut parsed = Address {
            is_v6,
            value,
            prefix: if is_v6 { 128 } else { 32 },
            has_no_prefix: suffix.is_none(),
        };
        if let Some(suffix) = suffix {
            parsed.prefix = suffix.trim().parse().ok().or_else(|| parsed.prefix_of_mask(suffix))?;
        }
        (value <= parsed.max_address() && parsed.prefix <= parsed.bits()).then_some(parsed)
    }

    /// Parses an address, or a network without host bits, as Python's `ip_network` does.
    pub(crate) fn parse_strict(text: &str) -> Option<Address> {
        Address::parse(text)
            .filter(|address| text.contains(['.', ':']) && address.value == address.first_address())
    }

    fn prefix_of_mask(&self, mask: &str) -> Option<u32> {
        Address::parse_as(mask, self.is_v6)
            .filter(|mask| mask.has_no_prefix)?
            .mask_to_prefix_length()
    }

    /// Returns the prefix length for which this address is the netmask, or else the hostmask.
    fn mask_to_prefix_length(&self) -> Option<u32> {
        let find = |mask: fn(&Address) -> u128| {
            (0..=self.bits())
                .find(|prefix| mask(&Address { prefix: *prefix, ..*self }) == self.value)
        };
        find(Address::netmask).or_else(|| find(Address::host_mask))
    }

    /// Returns the address width in bits: 32 or 128.
    pub(crate) fn bits(&self) -> u32 {
        if self.is_v6 { 128 } else { 32 }
    }

    /// Returns the highest address of its IP version, as a number.
    fn max_address(&self) -> u128 {
        if self.is_v6 { u128::MAX } else { u32::MAX.into() }
    }

    /// Returns the hostmask.
    pub(crate) fn host_mask(&self) -> u128 {
        match self.prefix {
            0 => self.max_address(),
            p => self.max_address().checked_shr(p).unwrap_or(0),
        }
    }

    /// Returns the netmask.
    pub(crate) fn netmask(&self) -> u128 {
        self.max_address() & !self.host_mask()
    }

    /// Returns the first address of the network.
    pub(crate) fn first_address(&self) -> u128 {
        self.value & self.netmask()
    }

    /// Returns the last address of the network.
    pub(crate) fn last_address(&self) -> u128 {
        self.value | self.host_mask()
    }

    /// Returns true if this is a network address, not a host address.
    pub(crate) fn is_network(&self) -> bool {
        !self.has_no_prefix && self.prefix < self.bits() && self.value == self.first_address()
    }

    /// Returns the first and last usable host addresses.
    pub(crate) fn usable_bounds(&self) -> Option<(u128, u128)> {
        match self.host_mask() {
            0 => None,
            1 => Some((self.first_address(), self.last_address())),
            _ => Some((self.first_address() + 1, self.last_address() - 1)),
        }
    }

    /// Returns the address plus `delta`, or `None` if the result is outside the address space.
    pub(crate) fn offset_by(&self, delta: i128) -> Option<Address> {
        let value = match u128::try_from(delta) {
            Ok(increment) => self.value.checked_add(increment)?,
            Err(_) => self.value.checked_sub(delta.unsigned_abs())?,
        };
        (value <= self.max_address()).then_some(Address { value, ..*self })
    }

    /// Returns the address at an index in the network. A negative index counts from the end.
    pub(crate) fn nth(&self, index: i64) -> Option<Address> {
        let value = match u128::try_from(index) {
            Ok(increment) => self.first_address().checked_add(increment)?,
            Err(_) => self.last_address().checked_sub(u128::from(index.unsigned_abs()) - 1)?,
        };
        (self.first_address()..=self.last_address())
            .contains(&value)
            .then_some(Address { value, ..*self })
    }

    /// Returns true if this network contains all of `other`'s network.
    pub(crate) fn contains_network(&self, other: &Address) -> bool {
        self.is_v6 == other.is_v6
            && self.first_address() <= other.first_address()
            && other.last_address() <= self.last_address()
    }

    /// Formats a number as an address of the same IP version.
    pub(crate) fn format_number(&self, value: u128) -> String {
        match u32::try_from(value) {
            Ok(v4) if !self.is_v6 => Ipv4Addr::from(v4).to_string(),
            // The C library writes IPv4-compatible addresses in this form.
            Ok(v4) if v4 > 0xffff => format!("::{}", Ipv4Addr::from(v4)),
            _ => Ipv6Addr::from(value).to_string(),
        }
    }

    /// Formats the address without its prefix length.
    pub(crate) fn format_host(&self) -> String {
        self.format_number(self.value)
    }

    /// Formats the address with its prefix length.
    pub(crate) fn format_with_prefix(&self) -> String {
        format!("{}/{}", self.format_host(), self.prefix)
    }

    /// Formats the network in CIDR notation.
    pub(crate) fn format_subnet(&self) -> String {
        format!("{}/{}", self.format_number(self.first_address()), self.prefix)
    }

    /// Returns true if the address is in one of these CIDR networks.
    pub(crate) fn is_in(&self, networks: &[&str]) -> bool {
        networks
            .iter()
            .filter_map(|n| Address::parse(n))
            .any(|n| n.contains_network(&Address { prefix: self.bits(), ..*self }))
    }

    pub(crate) fn is_loopback(&self) -> bool {
        self.is_in(&["127.0.0.0/8", "::1/128"])
    }

    pub(crate) fn is_multicast(&self) -> bool {
        self.is_in(&["224.0.0.0/4", "ff00::/8"])
    }

    pub(crate) fn is_link_local(&self) -> bool {
        self.is_in(&["169.254.0.0/16", "fe80::/10"])
    }

    /// Returns true if IANA's special-purpose address registries list the address as not globally
    /// reachable.
    pub(crate) fn is_private(&self) -> bool {
        let v4 = [
            "0.0.0.0/8",
            "10.0.0.0/8",
            SHARED_ADDRESS_SPACE,
            "172.16.0.0/12",
            "192.0.0.0/24",
            "192.0.2.0/24",
            "192.168.0.0/16",
            "198.18.0.0/15",
            "198.51.100.0/24",
            "203.0.113.0/24",
            "240.0.0.0/4",
        ];
        let v6 = [
            "::/128",
            "::ffff:0:0/96",
            "64:ff9b:1::/48",
            "100::/64",
            "2001::/23",
            "2001:db8::/32",
            "2002::/16",
            "fc00::/7",
        ];
        let exceptions = [
            "192.0.0.9",
            "192.0.0.10",
            "2001:1::1",
            "2001:1::2",
            "2001:3::/32",
            "2001:4:112::/48",
            "2001:20::/27",
        ];
        self.is_loopback()
            || self.is_link_local()
            || (self.is_in(&v4) || self.is_in(&v6)) && !self.is_in(&exceptions)
    }

    /// Returns true for a globally reachable unicast address that is neither a netmask nor a
    /// hostmask.
    pub(crate) fn is_public(&self) -> bool {
        !self.is_private() && !self.is_multicast() && self.mask_to_prefix_length().is_none()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&if self.has_no_prefix {
            self.format_host()
        } else {
            self.format_with_prefix()
        })
    }
}
