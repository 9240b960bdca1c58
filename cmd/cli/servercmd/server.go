package servercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/server"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/service"
	"github.com/redoubtdb/redoubt/server/setup"
)

const serverLong = `Runs everything that a production server needs: an etcd member, the control plane, an
agent and a relay. TLS, etcd's roles, encryption of the log and a login are on from the
start, and certificates renew themselves.

Run it with --init on the first machine, which prints the --join command for the others.
With three servers, any one can fail. Further servers join without a vote, and one of
them takes over when a voter is removed. A joining machine receives the master key, the
CAs and the bucket's settings and access keys, so all servers are one trust domain.

As root on a machine with the package, the command starts redoubt-server.service and
returns when the server is ready. Otherwise it runs in the foreground. The server
remembers its settings, and the same command can be repeated at every start. To change its
address, stop it and run it with the new --address.

SIGTERM hands over etcd's leadership and the primaries, and stops the server. Its nodes
and relay keep running, unless you set --stop-nodes-on-exit.

You can also set every flag but --dir as an environment variable (--store as
REDOUBT_STORE) or under its name in a YAML file (--config).

` + exit.Help

const serverExample = `  redoubt server --init --store s3://shop-redoubt/prod
  redoubt server --join 10.0.1.17 --token rdj_...
  redoubt server --init --rebuild --store s3://shop-redoubt/prod --encryption-key file:master.key`

// New returns `redoubt server`.
func New() *cobra.Command {
	var o options
	cmd := usage.Group("server", "Run a production server: etcd, control plane and nodes", serverLong)
	cmd.Example = serverExample
	src := o.bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		dir, err := o.dir()
		if err != nil {
			return err
		}
		asService := !o.foreground && dir == home.Default && service.Available(cmd.Context())
		if _, err := os.Stat(service.ConfigFile); asService && err == nil && !cmd.Flags().Changed(flags.Config) && os.Getenv(flags.EnvName(flags.Config)) == "" {
			_ = cmd.Flags().Set(flags.Config, service.ConfigFile) // any text is valid
		}
		log, err := o.load(cmd, src)
		if err != nil {
			return err
		}
		if _, err := dir.Load(); err != nil && !o.Init && o.Join == "" {
			return usage.Errorf(cmd, "%w", err)
		}
		if asService && !o.foreground {
			err = o.startService(cmd, dir, log)
		} else {
			err = o.run(cmd, dir, log)
		}
		if roster.IsRefusal(err) { // the unit does not restart after this exit code
			return usage.Errorf(nil, "%w", err)
		}
		return err
	}
	cmd.AddCommand(newList(), newToken(), newDrain(), newUndrain(), newRemove(), newRestart(), newUpgrade(), newRenew(), newSet(), newApply(), newTestWebhook(), newRotate(), newEnv(), newEtcd(), newCheckBucket(), newCheckStart())
	return cmd
}

// startService sets the machine up, and leaves the rest to systemd.
func (o *options) startService(cmd *cobra.Command, dir home.Dir, log *slog.Logger) error {
	ctx := cmd.Context()
	if err := service.UseEnv(); err != nil {
		return err
	}
	lock, err := setup.Lock(ctx, dir, o.Request, log)
	if err == nil {
		err = errors.Join(setup.Run(ctx, dir, o.Request, log), service.Adopt(string(dir)), lock.Close())
	} else if state, notSetUp := dir.Load(); errors.Is(err, home.ErrRunning) && notSetUp == nil {
		var next home.State
		if next, err = o.Apply(dir, state); err == nil && next.Self != state.Self {
			err = roster.Refusef("the server is running at %s: run `systemctl stop %s`, and then this command again", state.Self.At(state.Self.EtcdPort), service.Unit)
		} else if err == nil && next.Shared != state.Shared {
			err = roster.Refusal("the server is running with other settings: change them on all servers with `redoubt server set`")
		} else if err == nil && next.Settings != state.Settings {
			err = roster.Refusef("the server is running with other settings: put the new ones in %s, and run `redoubt server restart`", service.ConfigFile)
		}
	}
	if err != nil {
		return err
	}
	if err = service.Start(ctx); err == nil {
		err = o.welcome(ctx, cmd, dir, progress(cmd), o.Init)
	}
	if err != nil {
		return fmt.Errorf("%w\nThe server's log: journalctl -u %s", err, service.Unit)
	}
	return nil
}

// run runs the server in this process.
func (o *options) run(cmd *cobra.Command, dir home.Dir, log *slog.Logger) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	// An upgrade may point a symbolic link at another file.
	if invoked, err := exec.LookPath(os.Args[0]); err == nil {
		if target, _ := filepath.EvalSymlinks(invoked); target == program {
			program = invoked
		}
	}
	env := os.Environ() // without the saved credentials
	if err := o.supervise(cmd, dir, program, env, log); !errors.Is(err, server.ErrRestart) {
		return err
	}
	if cmd.Context().Err() != nil {
		return nil
	}
	return fmt.Errorf("execute %s: %w", program, syscall.Exec(program, os.Args, env))
}

func (o *options) supervise(cmd *cobra.Command, dir home.Dir, program string, env []string, log *slog.Logger) error {
	lock, err := setup.Lock(cmd.Context(), dir, o.Request, log)
	if err != nil {
		return err
	}
	defer lock.Close()
	before, _ := dir.Load() // Setup reports the error
	if err := setup.Run(cmd.Context(), dir, o.Request, log); err != nil {
		return err
	}
	var conditions health.Metrics
	probes := probe.NewMetrics()
	report, stopMetrics, err := serveMetrics(cmd.Context(), dir, &conditions, probes)
	if err != nil {
		return err
	}
	defer stopMetrics()
	state, err := dir.Load()
	if err != nil {
		return err
	}
	events := openAudit(cmd, dir, state, log)
	defer events.Close()
	var welcoming sync.WaitGroup
	defer welcoming.Wait()
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	welcoming.Go(func() {
		if err := o.welcome(ctx, cmd, dir, nil, o.Init && !before.Joined()); err != nil && ctx.Err() == nil {
			log.Warn("the server is not ready yet", "err", err)
		}
	})
	cfg := o.config(dir, state)
	cfg.Program, cfg.Args, cfg.OwnEnv, cfg.StopNodes = program, os.Args[1:], env, o.stopNodes
	cfg.Output, cfg.Logger, cfg.Audit = printable.Raw(cmd.ErrOrStderr()), log, events
	cfg.Report, cfg.ReportHealth, cfg.ProbeMetrics = report, conditions.Set, probes
	cfg.MirrorStore, cfg.TryOptions = mirrorStores(state), optionsTrial(dir)
	return server.Run(ctx, cfg)
}

// welcome waits until the server is ready. On the first machine, it also prints the next steps.
func (o *options) welcome(ctx context.Context, cmd *cobra.Command, dir home.Dir, progress func(string), first bool) error {
	in, err := operator.Open(ctx, dir)
	if err != nil {
		return err
	}
	defer in.Close()
	in.Progress, in.Actor = progress, auditlog.LocalActor()
	if err := in.AwaitReady(ctx); err != nil {
		return err
	}
	text := fmt.Sprintf("Server %s is ready.\n%s\n", in.State.Self.Name, list(in.Survey(ctx)).Summary)
	if o.Join != "" {
		text += missingZoneNote(in.State)
	}
	if first {
		join, err := joinCommand(ctx, in, roster.DefaultTokenTTL)
		if err != nil {
			return err
		}
		text += fmt.Sprintf("\nTo add a machine, run this on it within 24 hours:\n\n  %s\n\n%sThe API and the web console are at %s.\n", join, zoneNote(in.State), controlapi.InstallationURL(in.State))
		text += addressNote(in.State)
		if path, isFile := strings.CutPrefix(in.State.Shared.Key, "file:"); isFile && !o.Rebuild {
			text += "Keep a copy of the master key off these servers. You need it to rebuild from the bucket:\n\n  " + path + "\n"
		}
	}
	if dir != home.Find() {
		text += fmt.Sprintf("\nOther commands find this server with: export %s=%s\n", home.Env, output.ShellQuote(string(dir)))
	}
	_, err = io.WriteString(cmd.OutOrStdout(), text)
	return err
}

// newEtcd returns the command of the server's etcd process.
func newEtcd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "etcd", Short: "Run the etcd member for redoubt server", Hidden: true, Args: usage.NoArgs,
		Long: `"redoubt server" starts this command as a child process, so that the etcd member does not
share the fate of a node or control plane. Do not run it yourself.

` + exit.Help,
		Example: "  redoubt server etcd --dir " + string(home.Default),
	}
	find := addDir(cmd)
	learner := cmd.Flags().Bool("learner", false, "start as a new learner")
	level := cmd.Flags().String("log-level", "info", "debug, info, warn or error")
	format := cmd.Flags().String("log-format", "text", "text or json")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		log, err := output.NewLogger(cmd.ErrOrStderr(), *level, *format)
		if err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		dir, err := find()
		if err != nil {
			return err
		}
		return member.Run(cmd.Context(), dir, *learner, log)
	}
	return cmd
}
