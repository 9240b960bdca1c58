package servercmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/controlcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/server/home"
)

// addOptionFlags gives `redoubt server set` the flags for home.Options. All are text, so that each can be empty.
func addOptionFlags(cmd *cobra.Command) {
	set, control := cmd.Flags(), controlcmd.Flags()
	set.SortFlags = false
	set.StringArray("mirror-store", nil, control.Lookup("mirror-store").Usage+"; NAME= removes one")
	for _, name := range home.NodeOptions {
		set.String(name, "", "default for all clusters: "+config.Lookup(name).Help)
	}
	for _, name := range slices.Concat(home.AuditOptions, home.ControlOptions) {
		set.String(name, "", control.Lookup(name).Usage)
	}
	set.Lookup("final-snapshots").Usage += ": yes or no"
	set.Lookup("oidc-file").Usage += ", at this path on every server"
	set.Lookup("audit-lock-days").Usage += "; a lock cannot be undone"
}

// readOptions adds the given options to settings.
func readOptions(set *pflag.FlagSet, settings map[string]string) (err error) {
	for _, name := range slices.Concat(home.NodeOptions, home.AuditOptions, home.ControlOptions) {
		if !set.Changed(name) {
			continue
		}
		if settings[name], err = optionValue(name, strings.TrimSpace(set.Lookup(name).Value.String())); err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	given := set.Lookup("mirror-store").Value.(pflag.SliceValue).GetSlice()
	if len(given) == 0 {
		return nil
	}
	for store := range strings.SplitSeq(strings.Join(given, ","), ",") {
		name, location, complete := strings.Cut(store, "=")
		if name = strings.TrimSpace(name); !complete || spec.CheckName(name) != nil {
			return errors.New("--mirror-store must be NAME=s3://bucket/prefix with a lower-case name, or NAME= to remove that store")
		}
		if _, twice := settings[home.MirrorStore+name]; twice {
			return fmt.Errorf("--mirror-store %s is given twice", name)
		}
		settings[home.MirrorStore+name] = strings.TrimSpace(location)
	}
	_, err = controlcmd.File{}.With(home.Shared{Options: home.Amendments{Settings: settings}.Options()})
	return err
}

func optionValue(name, text string) (string, error) {
	switch {
	case text == "":
		return "", nil
	case slices.Contains(home.NodeOptions, name):
		if n, err := bytesize.Parse(text); err == nil && config.Lookup(name).Kind.Type == config.TypeSize {
			text = n.String() // flags.NormalizeArgs has turned 1GiB into bytes
		}
		text = flags.ParameterValue(name, text)
		return text, spec.CheckClusterParameter(name, text)
	case name == "oidc-file", name == "audit-log" && text != auditlog.Off && text != auditlog.Stderr:
		if !filepath.IsAbs(text) {
			return "", fmt.Errorf("every server opens this file, so it needs an absolute path, not %q", text)
		}
	}
	return flags.Canonical(controlcmd.Flags(), name, text)
}
