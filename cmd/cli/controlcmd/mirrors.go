package controlcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/s3segments"
)

// parseMirrorStores reads --mirror-store. Its errors never repeat a value, which may have a misplaced secret.
func parseMirrorStores(values []string, own s3segments.Config) (map[string]s3segments.Config, error) {
	stores := map[string]s3segments.Config{}
	for _, text := range flags.SplitList(strings.Join(values, ",")) {
		name, location, _ := strings.Cut(text, "=")
		if name = strings.TrimSpace(name); spec.CheckName(name) != nil || name == spec.NoMirror {
			return nil, fmt.Errorf("--mirror-store must be NAME=s3://bucket/prefix, with a lower-case name other than %q", spec.NoMirror)
		}
		store, err := daemon.ParseMirrorStore(strings.TrimSpace(location))
		if _, twice := stores[name]; twice {
			err = errors.New("is given twice")
		} else if err == nil && store.URL == strings.TrimRight(own.URL, "/") && store.Endpoint == own.Endpoint {
			err = errors.New("is this installation's own --store")
		}
		if err != nil {
			return nil, fmt.Errorf("--mirror-store %s %w", name, err)
		}
		stores[name] = store
	}
	return stores, nil
}
