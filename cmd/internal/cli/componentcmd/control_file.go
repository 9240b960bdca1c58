package componentcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/s3segments"
)

// ControlFile is the part of a control plane's configuration that its server also uses.
type ControlFile struct {
	Audit        auditlog.Options
	MirrorStores map[string]s3segments.Config
	PeerStores   []string // the same, as an agent's --peer-store takes them
}

// ReadControlFile reads a file as `redoubt control --config` does. For "", it returns the defaults.
func ReadControlFile(path string) (ControlFile, error) {
	var o controlOptions
	cmd := &cobra.Command{Use: "control"}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	src.Getenv = func(name string) (string, bool) { return path, name == flags.EnvName(flags.Config) }
	if err := src.Fill(cmd); err != nil {
		return ControlFile{}, err
	}
	stores, err := parseMirrorStores(o.mirrorStores, s3segments.Config{})
	return ControlFile{o.access.audit, stores, flags.SplitList(strings.Join(o.mirrorStores, ","))}, err
}
