package home

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/server/roster"
)

// The settings of a revision that hold the shared addresses. The last two are comma-separated lists.
const (
	AddressSetting = "endpoint-address"
	FormerSetting  = "former-endpoint-addresses"
	droppedSetting = "dropped-endpoint-addresses"
)

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// Addresses returns the EndpointAddress and the former ones, sorted. Clients may use any of them.
func (s Shared) Addresses() []string {
	return slices.Compact(slices.Sorted(slices.Values(splitList(s.EndpointAddress + "," + s.FormerAddresses))))
}

// Former returns the Addresses other than the EndpointAddress.
func (s Shared) Former() []string { return without(s.Addresses(), s.EndpointAddress) }

func without(list []string, names ...string) []string {
	return slices.DeleteFunc(list, func(name string) bool { return slices.Contains(names, name) })
}

// Readdress returns the settings with another EndpointAddress. The present one becomes a former one.
func (s Shared) Readdress(address string) Shared {
	s.FormerAddresses = strings.Join(without(s.Addresses(), address), ",")
	s.DroppedAddresses = strings.Join(without(splitList(s.DroppedAddresses), address), ",")
	s.EndpointAddress = address
	return s
}

// DropAddresses returns the settings without some former addresses. It can be repeated.
func (s Shared) DropAddresses(names []string) (Shared, error) {
	for _, name := range names {
		switch dropped := splitList(s.DroppedAddresses); {
		case slices.Contains(s.Former(), name):
			s.FormerAddresses, s.DroppedAddresses = strings.Join(without(s.Former(), name), ","), strings.Join(append(dropped, name), ",")
		case name == s.EndpointAddress && name != "":
			return s, roster.Refusef("%s is the present endpoint address: set another one first, or an empty one", name)
		case !slices.Contains(dropped, name):
			return s, roster.Refusef("%q is not a former endpoint address: `redoubt server ls` lists them", name)
		}
	}
	return s, nil
}

// AddressSettings returns the Amendments.Settings that give every machine these addresses.
func (s Shared) AddressSettings() map[string]string {
	return map[string]string{AddressSetting: s.EndpointAddress, FormerSetting: s.FormerAddresses, droppedSetting: s.DroppedAddresses}
}
