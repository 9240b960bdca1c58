package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/base/printable"
)

// errUnwell: `redoubt doctor` found something that has to be done.
var errUnwell = errors.New("the cluster needs attention")

// doctorWaits is how long one part may take to answer before the examination goes on without it.
const doctorWaits = 10 * time.Second

// doctorOptions are the flags of `redoubt doctor`.
type doctorOptions struct {
	quick, strict  bool
	maxSnapshotAge time.Duration
	etcdDir        string
	access         nodeAccess

	// As a node has them.
	headLimit        byteSize
	leaseTTL         time.Duration
	certFile, caFile string
}

func newDoctor() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Check etcd, object storage, nodes and the log, and say what to do",
		Long: `Checks etcd (members, version, settings, quota, other users), object storage, the
nodes and their limits, the log's checksum chain, the age of snapshots, disks, clocks
and certificates. Whatever is wrong comes with what to do. It changes no data, goes
on when a part is down, and works before the first node has started.

Run it on a node's machine with that node's configuration and credentials.

Exit codes: 0 no problem; 1 failed; 2 wrong usage or configuration; 3 a problem was
found, or with --strict a warning.`,
		Example: "  redoubt doctor\n  redoubt doctor --config /etc/redoubt/node.yaml --quick --json",
		Args:    noArgs,
	}
	o := doctorOptions{headLimit: etcdfence.DefaultHeadLimit}
	asJSON, set := addJSON(cmd), cmd.Flags()
	set.BoolVar(&o.quick, "quick", false, "only list the log's segments, do not read them")
	set.BoolVar(&o.strict, "strict", false, "exit with 3 on warnings, too")
	set.DurationVar(&o.maxSnapshotAge, "max-snapshot-age", 48*time.Hour, "age of the newest snapshot beyond which to warn")
	set.StringVar(&o.etcdDir, "etcd-data-dir", "", "data directory of a member of etcd on this machine, to check its room")
	set.Var(&o.headLimit, "head-limit", "that of the nodes, unless a primary tells")
	set.DurationVar(&o.leaseTTL, "lease-ttl", etcdfence.DefaultLeaseTTL, "that of the nodes")
	set.StringVar(&o.certFile, "tls-cert-file", "", "that of a node, to check its dates")
	set.StringVar(&o.caFile, "tls-ca-cert-file", "", "that of a node, to check its dates")
	o.access.addFlags(cmd)
	t := addTarget(cmd)
	t.sources.flags = append(t.sources.flags, "requirepass", "head-limit", "lease-ttl", "tls-cert-file", "tls-ca-cert-file")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		e := &examination{doctorOptions: o, s: &session{target: t}, progress: newProgress(cmd.ErrOrStderr(), "asking etcd")}
		e.run(cmd.Context())
		e.progress.done()
		if err := errors.Join(cmd.Context().Err(), e.s.close()); err != nil {
			return err
		}
		r := doctorReport{Cluster: t.conn.cluster, Findings: e.report.Sorted()}
		r.OK = r.Findings.Count(doctor.Problem) == 0 && (!o.strict || r.Findings.Count(doctor.Warning) == 0)
		var err error
		if *asJSON {
			err = printJSON(cmd.OutOrStdout(), r)
		} else {
			err = r.print(cmd.OutOrStdout())
		}
		if err == nil && !r.OK {
			return errUnwell
		}
		return err
	}
	return cmd
}

// doctorReport is what `redoubt doctor` prints.
type doctorReport struct {
	Cluster  string        `json:"cluster"`
	OK       bool          `json:"ok"`
	Findings doctor.Report `json:"findings"`
}

func (r doctorReport) print(w io.Writer) error {
	for _, f := range r.Findings {
		fmt.Fprintf(w, "%-9s  %-12s  %s\n", f.Level, f.Area, printable.Line(f.Text))
		if f.Do != "" {
			fmt.Fprintf(w, "%24s %s\n", "->", printable.Line(f.Do))
		}
	}
	count := r.Findings.Count
	_, err := fmt.Fprintf(w, "\nCluster %s: %s, %s, %d unchecked.\n", r.Cluster,
		plural(count(doctor.Problem), "problem", "problems"), plural(count(doctor.Warning), "warning", "warnings"), count(doctor.Unchecked))
	return err
}

// examination gathers the facts that package doctor judges.
type examination struct {
	doctorOptions
	s        *session // its store is nil if that cannot be used
	progress *progress
	report   doctor.Report
	clocks   doctor.Clocks
	dataset  int64 // bytes of the largest node
}

func (e *examination) run(ctx context.Context) {
	etcd := e.lookAtEtcd(ctx)
	e.progress.set("asking object storage")
	e.lookAtStore(ctx).Judge(&e.report)
	if etcd.Err == nil {
		etcd.HeadLimit, etcd.Err = e.examineShards(ctx)
	}
	etcd.Judge(&e.report)
	if etcd.Err != nil {
		e.report.Add(doctor.Unchecked, doctor.AreaNodes, "nodes, limits, log and snapshots", "Run this again when etcd answers.")
	}
	e.clocks.Judge(&e.report)
	e.examineCertificateFiles()

	const etcdLogFiles = 1 << 30 // beside its database
	e.examineDisk(os.TempDir(), "making snapshots", e.dataset)
	if e.etcdDir != "" {
		e.examineDisk(e.etcdDir, "etcd", max(0, etcd.Space.Quota-etcd.Space.Size)+etcdLogFiles)
	}
	if etcd.Embedded {
		e.examineDisk(e.s.dir, "redoubt dev", e.dataset+etcdLogFiles)
	}
}

func (e *examination) examineDisk(path, purpose string, need int64) {
	var fs unix.Statfs_t
	err := unix.Statfs(path, &fs)
	doctor.Disk{Path: path, For: purpose, Err: err, Free: int64(fs.Bavail) * int64(fs.Bsize), Need: need}.Judge(&e.report)
}

// briefly bounds the wait for one part.
func briefly(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, doctorWaits, fmt.Errorf("no answer within %v", doctorWaits))
}
