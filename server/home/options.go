package home

import (
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/config"
)

// Options are the settings that `redoubt server set` gives to nodes, agents and control planes. They override the
// machines' files. They are encoded as a URL query, which keeps Shared comparable.
type Options string

// MirrorStore, followed by a store's name, is the option with its location.
const MirrorStore = "mirror-store."

var (
	// ControlOptions are flags of the control plane.
	ControlOptions = []string{"final-snapshots", "changes-memory", "reshard-rate", "host-grace", "ca-overlap", "oidc-file", "trusted-proxies"}
	// AuditOptions are flags of both the control plane and the agent, which passes them to its nodes.
	AuditOptions = []string{"audit-log", "audit-store", "audit-lock-days"}
	// NodeOptions are flags of the nodes.
	NodeOptions = func() (names []string) {
		for s := range config.In(config.Tuning) {
			names = append(names, s.Name)
		}
		return names
	}()
)

// Options returns those of the revision. It omits a newer version's, with which no process would start.
func (a Amendments) Options() Options {
	known, query := slices.Concat(ControlOptions, AuditOptions, NodeOptions), url.Values{}
	for name, value := range a.Settings {
		if value != "" && (slices.Contains(known, name) || strings.HasPrefix(name, MirrorStore)) {
			query.Set(name, value)
		}
	}
	return Options(query.Encode())
}

// All returns the options by name.
func (o Options) All() map[string]string {
	query, _ := url.ParseQuery(string(o)) // Amendments.Options has encoded it
	all := map[string]string{}
	for name := range query {
		all[name] = query.Get(name)
	}
	return all
}

// Only returns those of the named options that are set.
func (o Options) Only(names []string) map[string]string {
	all := o.All()
	maps.DeleteFunc(all, func(name, _ string) bool { return !slices.Contains(names, name) })
	return all
}

// Unportable returns, in order, the options that could keep the processes of a rebuild from starting: files that new
// machines may lack, and a mirror store that has become the installation's own. After a rebuild from mirrors, no other
// store is assumed to exist.
func (o Options) Unportable(own Shared, fromMirrors bool) (names []string) {
	all := o.All()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		var drop bool
		switch {
		case name == "oidc-file", name == "audit-log":
			drop = filepath.IsAbs(all[name])
		case name == "audit-store", name == "audit-lock-days":
			drop = fromMirrors
		case strings.HasPrefix(name, MirrorStore):
			store, options, _ := strings.Cut(all[name], "?")
			query, _ := url.ParseQuery(options) // `server set` has checked it
			drop = fromMirrors || strings.TrimRight(store, "/") == strings.TrimRight(own.Store, "/") && query.Get("endpoint") == own.StoreEndpoint
		}
		if drop {
			names = append(names, name)
		}
	}
	return names
}

// readByNodes returns the options whose change restarts the nodes.
func (o Options) readByNodes() map[string]string {
	all := o.All()
	maps.DeleteFunc(all, func(name, _ string) bool { return slices.Contains(ControlOptions, name) })
	return all
}

// MirrorStores adds the installation's stores to those of a machine's file, and replaces any with the same name.
// Each store is NAME=LOCATION.
func (o Options) MirrorStores(file []string) []string {
	all := o.All()
	stores := slices.DeleteFunc(slices.Clone(file), func(store string) bool {
		name, _, _ := strings.Cut(store, "=")
		return all[MirrorStore+strings.TrimSpace(name)] != ""
	})
	for _, option := range slices.Sorted(maps.Keys(all)) {
		if name, isStore := strings.CutPrefix(option, MirrorStore); isStore {
			stores = append(stores, name+"="+all[option])
		}
	}
	return stores
}
