package peer

import (
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
)

// The routes for home.Options.
const (
	TryOptions Route[OptionsTrial, None]   = "/v1/try-options"
	Settings   Route[None, []wire.Setting] = "/v1/settings"
)

// OptionsTrial asks a machine whether it can use the stores and files that the next revision names.
type OptionsTrial struct {
	Next home.Amendments `json:"next"`
	// Mirrored has the clusters that use each mirror store.
	Mirrored map[string][]string `json:"mirrored,omitempty"`
	// DryRun omits the checks that leave something behind.
	DryRun bool `json:"dry_run,omitempty"`
}
