package servercmd

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/componentcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/controlcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdembed"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/server"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
)

// Settings returns those of the installation that this machine belongs to.
func Settings(cmd *cobra.Command) (wire.Settings, error) {
	if !home.Find().IsServer() {
		return wire.Settings{}, usage.Errorf(cmd, "name a cluster, or run this command on a server")
	}
	in, err := operator.Open(cmd.Context(), home.Find())
	if err != nil {
		return wire.Settings{}, usage.Errorf(nil, "%w", err)
	}
	defer in.Close()
	in.Progress = func(text string) { cmd.PrintErrln(text) }
	return in.Settings(cmd.Context())
}

// ownSettings returns server.Config.Own.
func (o *options) ownSettings(s home.Settings) server.OwnSettings {
	own := server.OwnSettings{
		Server: map[string]string{
			"api-port": strconv.Itoa(s.APIPort), "ports": s.Ports, "metrics-listen": s.MetricsListen, "metrics-token-file": s.MetricsTokenFile,
			"log-level": o.logLevel, "log-format": o.logFormat,
		},
		Defaults: map[string]string{
			"api-port": strconv.Itoa(setup.DefaultAPIPort), "ports": componentcmd.NewAgent().Flag("ports").DefValue, "metrics-listen": setup.DefaultMetrics, "metrics-token-file": "",
			"log-level": "info", "log-format": "text", "memory": "", "etcd-quota": bytesize.Size(etcdembed.DefaultQuota).String(),
		},
		Files: slices.Concat(fileSettings(s.ControlConfig), fileSettings(s.AgentConfig)),
	}
	if s.Memory != 0 {
		own.Server["memory"] = s.Memory.String()
	}
	if s.EtcdQuota != 0 {
		own.Server["etcd-quota"] = s.EtcdQuota.String()
	}
	maps.DeleteFunc(own.Server, func(name, value string) bool { return own.Defaults[name] == value })
	if i := slices.IndexFunc(own.Files, func(s wire.Setting) bool { return s.Name == "node-config" }); i >= 0 {
		own.Files = append(own.Files, fileSettings(own.Files[i].Value)...)
	}
	for _, name := range slices.Concat(home.SettingNames, home.NodeOptions, home.AuditOptions) {
		if s := config.Lookup(name); s != nil {
			own.Defaults[name] = s.Default
		}
	}
	control := controlcmd.Flags()
	for _, name := range home.ControlOptions {
		own.Defaults[name] = strings.Trim(control.Lookup(name).DefValue, "[]")
	}
	own.Defaults[home.MovesSetting], own.Defaults["endpoint-address"] = roster.MovesOn, ""
	return own
}

// fileSettings lists a file's entries. The process that uses the file reports its mistakes.
func fileSettings(path string) (all []wire.Setting) {
	if path == "" {
		return nil
	}
	add := func(name, value string) {
		all = append(all, wire.Setting{Name: name, Value: value, Source: wire.FromMachine, Detail: path})
	}
	entries, _ := flags.ReadConfig(path)
	for _, e := range entries {
		value, _ := flags.FileValue(nil, e)
		switch s := config.Lookup(e.Key); {
		case s != nil && s.Kind.Type == config.TypeSecret:
			add(e.Key, "(hidden)")
		case e.Key == "mirror-store":
			for _, store := range peerStores(path) {
				name, location, _ := strings.Cut(store, "=")
				add(home.MirrorStore+strings.TrimSpace(name), location)
			}
		default:
			add(e.Key, value)
		}
	}
	return all
}
