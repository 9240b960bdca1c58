package home

import (
	"slices"
	"testing"
)

func TestAddressStaysUntilItIsDropped(t *testing.T) {
	s := Shared{EndpointAddress: "a"}
	change := func(next Shared, want ...string) {
		t.Helper()
		if s = (Amendments{Settings: next.AddressSettings()}).Amend(Shared{}); s != next || !slices.Equal(s.Addresses(), want) {
			t.Fatalf("%+v has %v, want %v", s, s.Addresses(), want)
		}
	}
	change(s.Readdress("b"), "a", "b")
	change(s.Readdress("b"), "a", "b")
	change(s.Readdress(""), "a", "b")
	change(s.Readdress("a"), "a", "b")
	for _, name := range []string{"a", "typo", ""} {
		if _, err := s.DropAddresses([]string{name}); err == nil {
			t.Errorf("%q was dropped", name)
		}
	}
	next, err := s.DropAddresses([]string{"b", "b"})
	if change(next, "a"); err != nil || s.DroppedAddresses != "b" {
		t.Fatalf("%+v, %v", s, err)
	}
	if change(s.Readdress("b"), "a", "b"); s.DroppedAddresses != "" {
		t.Errorf("still dropped: %s", s.DroppedAddresses)
	}
}
