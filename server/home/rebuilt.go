package home

import (
	"maps"
	"slices"
)

// Rebuilt completes a stored revision with the given key file. The rebuild has its own way to the bucket, and its
// flags win.
func Rebuilt(stored Secrets, masterKey string, given Secrets, flags Shared) Secrets {
	file := given.KeyFile()
	stored.MasterKey = given.MasterKey
	if file.Keys().ID() != masterKey {
		used, others := file.Split(masterKey)
		stored.MasterKey = used.With(others).Encode()
	}
	if !file.Has(stored.NextKey) {
		stored.NextKey = ""
	}
	stored.HeldKeys = slices.DeleteFunc(slices.Clone(stored.HeldKeys), func(id string) bool { return !file.Has(id) })
	kept := map[string]bool{"endpoint-address": flags.EndpointAddress == "", "store-encryption": flags.StoreEncryption == "", "store-kms-key": flags.StoreEncryption == ""}
	kept[FormerSetting] = true // clients may still use them
	kept[MovesSetting] = true
	for name := range stored.Options().All() {
		kept[name] = true // without its mirror stores, a region would neither mirror nor notice that the other was promoted
	}
	stored.Settings = maps.Clone(stored.Settings)
	maps.DeleteFunc(stored.Settings, func(name, _ string) bool { return !kept[name] && !IsWebhookSetting(name) })
	return stored
}
