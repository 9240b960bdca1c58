package server

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
)

// OwnSettings are what a server has found on its machine when it started.
type OwnSettings struct {
	Defaults map[string]string
	Server   map[string]string // its flags, by name
	// Files has the entries of the control plane's, the agent's and the nodes' files.
	Files []wire.Setting
}

// listSettings returns the values that apply on one machine.
func listSettings(cfg Config, state home.State, a home.Amendments) (all []wire.Setting) {
	listed := map[string]bool{}
	add := func(values map[string]string, source, detail string) {
		for name, value := range values {
			if !listed[name] && (value != "" || source == wire.FromDefault) {
				all, listed[name] = append(all, wire.Setting{Name: name, Value: value, Source: source, Detail: detail}), true
			}
		}
	}
	flags := cfg.Dir.Flags(state, "")
	flags["endpoint-address"], flags[home.MovesSetting] = state.Shared.EndpointAddress, a.Settings[home.MovesSetting]
	set, founded := a.Options().All(), map[string]string{}
	for _, name := range append([]string{"store", "encryption-key"}, home.SettingNames...) {
		founded[name] = flags[name]
		if a.Settings[name] != "" {
			set[name] = flags[name]
		}
	}
	set["former-endpoint-addresses"] = strings.Join(state.Shared.Former(), ",")
	for _, name := range []string{home.WebhookURLSetting, home.WebhookHeartbeatSetting} {
		set[name] = home.Shown(name, a.Settings[name])
	}
	if state.Shared.FinalSnapshots {
		founded["final-snapshots"] = "true"
	}
	add(set, wire.FromInstallation, "server set")
	add(founded, wire.FromInstallation, "setup")
	add(cfg.Own.Server, wire.FromMachine, "")

	children := services{cfg: cfg}
	args := slices.Concat(children.agentArgs(state), children.controlArgs(state))
	files := slices.DeleteFunc(slices.Clone(cfg.Own.Files), func(s wire.Setting) bool {
		return listed[s.Name] || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--"+s.Name+"=") })
	})
	for _, s := range files {
		all, listed[s.Name] = append(all, s), true
	}
	add(cfg.Own.Defaults, wire.FromDefault, "")
	return all
}

// markPending returns the stored settings, with the values that the server has started with in place of those that
// wait for its restart.
func markPending(started, stored []wire.Setting) []wire.Setting {
	values := func(list []wire.Setting) map[string]string {
		all := map[string]string{}
		for _, s := range list {
			all[s.Name] = s.Value
		}
		return all
	}
	was, next := values(started), values(stored)
	for name := range spec.Overlay(was, next) {
		if was[name] != next[name] && home.NeedsRestart(name) {
			stored = append(slices.DeleteFunc(stored, func(s wire.Setting) bool { return s.Name == name }),
				wire.Setting{Name: name, Value: was[name], Source: wire.FromEarlier, Detail: cmp.Or(next[name], "none") + " after server apply"})
		}
	}
	return stored
}
