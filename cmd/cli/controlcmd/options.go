package controlcmd

import (
	"cmp"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/home"
)

// Flags returns new flags of `redoubt control`.
func Flags() *pflag.FlagSet {
	set := pflag.NewFlagSet("control", pflag.ContinueOnError)
	new(options).addFlags(set)
	return set
}

// With returns the file's settings with the installation's over them.
func (f File) With(shared home.Shared) (_ File, err error) {
	o := shared.Options.All()
	f.Audit.File, f.Audit.Store = cmp.Or(o["audit-log"], f.Audit.File), cmp.Or(o["audit-store"], f.Audit.Store)
	if days, err := strconv.Atoi(o["audit-lock-days"]); err == nil {
		f.Audit.LockDays = days
	}
	f.PeerStores = shared.Options.MirrorStores(f.PeerStores)
	f.MirrorStores, err = parseMirrorStores(f.PeerStores, s3segments.Config{URL: shared.Store, Endpoint: shared.StoreEndpoint})
	return f, err
}
