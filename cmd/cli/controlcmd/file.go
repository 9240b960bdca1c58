package controlcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/s3segments"
)

// File is the part of a control plane's configuration that its server also uses.
type File struct {
	Audit        auditlog.Options
	MirrorStores map[string]s3segments.Config
	PeerStores   []string // the same, as an agent's --peer-store takes them
}

// ReadFile reads a file as `redoubt control --config` does. For "", it returns the defaults.
func ReadFile(path string) (File, error) {
	var o options
	cmd := &cobra.Command{Use: "control"}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	src.Getenv = func(name string) (string, bool) { return path, name == flags.EnvName(flags.Config) }
	if err := src.Fill(cmd); err != nil {
		return File{}, err
	}
	stores, err := parseMirrorStores(o.mirrorStores, s3segments.Config{})
	return File{o.access.audit, stores, flags.SplitList(strings.Join(o.mirrorStores, ","))}, err
}
