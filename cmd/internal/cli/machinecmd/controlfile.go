package machinecmd

import (
	"errors"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/servercmd"
	"github.com/redoubtdb/redoubt/internal/app/machine/home"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/s3segments"
)

// openAudit opens the server's audit log at its control plane's destinations. A mistake in those must not stop etcd.
func openAudit(cmd *cobra.Command, dir home.Dir, state home.State, log *slog.Logger) *audit.Log {
	source, shared := "server "+state.Self.Name, state.Shared
	conn := connect.Options{Endpoint: shared.StoreEndpoint, PathStyle: shared.StorePathStyle, Region: shared.Region, StoreCA: dir.Flags(state, "")["store-ca"]}
	file, err := servercmd.ReadControlFile(state.Settings.ControlConfig)
	if err == nil {
		var l *audit.Log
		if l, err = file.Audit.Open(cmd, &conn, source, log, nil); err == nil {
			return l
		}
	}
	log.Error("cannot use --control-config, writing audit events to stderr", "err", err)
	return audit.New(audit.Options{Source: source, Logger: log}, audit.Stream(auditlog.Stderr, cmd.ErrOrStderr()))
}

// mirrorStores returns machine.Config.MirrorStore.
func mirrorStores(controlConfig string) func(string) (s3segments.Config, error) {
	return func(name string) (s3segments.Config, error) {
		file, err := servercmd.ReadControlFile(controlConfig)
		store, known := file.MirrorStores[name]
		if err == nil && !known {
			err = errors.New("this server's --control-config does not define it")
		}
		return store, err
	}
}

// peerStores returns machine.Config.PeerStores. A mistake in the file must not stop the agent, and openAudit reports it.
func peerStores(controlConfig string) []string {
	file, err := servercmd.ReadControlFile(controlConfig)
	if err != nil {
		return nil
	}
	return file.PeerStores
}
