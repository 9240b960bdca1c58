package cli

import (
	"io"
	"log"
	"log/slog"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/grpclog"

	"github.com/redoubtdb/redoubt/internal/telemetry/jsonlog"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// servers are the commands whose stdout carries no data. Containers and systemd put it into the log.
var servers = []string{"dev", "node", "agent", "relay", "control"}

// logsJSON reports whether a command was told to, by any source that has been read so far.
func logsJSON(cmd *cobra.Command) bool {
	f := cmd.Flags().Lookup("log-format")
	return f != nil && f.Value.String() == "json"
}

// keepLogFormat makes --log-format hold for what a command prints beside its logger.
func keepLogFormat(cmd *cobra.Command, _ []string) {
	if cmd.Flags().Lookup("log-format") == nil {
		return
	}
	stderr, on := cmd.ErrOrStderr(), func() bool { return logsJSON(cmd) }
	cmd.SetErr(jsonlog.NewWriter(stderr, slog.LevelInfo, on))
	if slices.Contains(servers, cmd.Name()) {
		cmd.SetOut(jsonlog.NewWriter(cmd.OutOrStdout(), slog.LevelInfo, on))
	}
	if printable.Raw(stderr) != os.Stderr {
		return // the process, and so its libraries' loggers, are somebody else's
	}
	libraries := jsonlog.NewWriter(stderr, slog.LevelWarn, on)
	log.SetOutput(libraries)
	if os.Getenv("GRPC_GO_LOG_SEVERITY_LEVEL")+os.Getenv("ETCD_CLIENT_DEBUG") == "" {
		grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, libraries))
	}
}
