package controlapi

import (
	"slices"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/server/home"
)

// InstallationURL returns an address at which other machines reach a server's API. With a second region, that is the
// server's own, because both regions may have the same --endpoint-address.
func InstallationURL(server home.State) string {
	mirrors := len(server.Shared.Options.MirrorStores(nil)) > 0
	if path := server.Settings.ControlConfig; path != "" && !mirrors {
		entries, err := flags.ReadConfig(path)
		mirrors = err != nil || slices.ContainsFunc(entries, func(e flags.FileEntry) bool { return e.Key == "mirror-store" })
	}
	if mirrors {
		return server.APIURL()
	}
	return server.SharedAPIURL()
}
