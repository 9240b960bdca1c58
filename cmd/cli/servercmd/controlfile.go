package servercmd

import (
	"errors"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/controlcmd"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/home"
)

// controlSettings returns those that a server shares with its control plane.
func controlSettings(state home.State) (controlcmd.File, error) {
	file, err := controlcmd.ReadFile(state.Settings.ControlConfig)
	if err != nil {
		return file, err
	}
	return file.With(state.Shared)
}

func auditConnection(dir home.Dir, state home.State) connect.Options {
	shared := state.Shared
	return connect.Options{Store: shared.Store, Endpoint: shared.StoreEndpoint, PathStyle: shared.StorePathStyle, Region: shared.Region, StoreCA: dir.Flags(state, "")["store-ca"]}
}

// openAudit opens the server's audit log at its control plane's destinations. A mistake in those must not stop etcd.
func openAudit(cmd *cobra.Command, dir home.Dir, state home.State, log *slog.Logger) *audit.Log {
	source, conn := "server "+state.Self.Name, auditConnection(dir, state)
	file, err := controlSettings(state)
	if err == nil {
		var l *audit.Log
		if l, err = file.Audit.Open(cmd, &conn, source, log, nil); err == nil {
			return l
		}
	}
	log.Error("cannot use the control plane's settings, writing audit events to stderr", "err", err)
	return audit.New(audit.Options{Source: source, Logger: log}, audit.Stream(auditlog.Stderr, cmd.ErrOrStderr()))
}

// mirrorStores returns server.Config.MirrorStore.
func mirrorStores(state home.State) func(string) (s3segments.Config, error) {
	return func(name string) (s3segments.Config, error) {
		file, err := controlSettings(state)
		store, known := file.MirrorStores[name]
		if err == nil && !known {
			err = errors.New("this server does not know it: add it with `redoubt server set --mirror-store`")
		}
		return store, err
	}
}

// peerStores returns server.Config.PeerStores. A mistake in the file must not stop the agent, and openAudit reports it.
func peerStores(controlConfig string) []string {
	file, err := controlcmd.ReadFile(controlConfig)
	if err != nil {
		return nil
	}
	return file.PeerStores
}
