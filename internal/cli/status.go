package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
)

// clusterStatus is what `redoubt status` finds.
type clusterStatus struct {
	Cluster string        `json:"cluster"`
	Shards  []shardStatus `json:"shards"`
	// EtcdSpace is set when etcd is full, or may soon be.
	EtcdSpace *spaceStatus `json:"etcd_space,omitempty"`
	// SnapshotsError is why object storage could not be asked for snapshots.
	SnapshotsError string `json:"snapshots_error,omitempty"`

	retention string // of the nodes, for people; "": none tells
}

type shardStatus struct {
	Shard       int             `json:"shard"`
	Leader      *leaderStatus   `json:"leader"` // null: nobody
	Nodes       []nodeStatus    `json:"nodes"`
	Tail        uint64          `json:"tail"` // last committed entry
	Sealed      uint64          `json:"sealed"`
	SealedAt    time.Time       `json:"sealed_at,omitzero"`
	HeadEntries int64           `json:"head_entries"`
	HeadBytes   int64           `json:"head_bytes"`
	Snapshot    *snapshotStatus `json:"newest_snapshot"` // null: none
	// Reach is how far back it can be restored; null: not at all, or it is not known.
	Reach *snapshot.Reach `json:"restorable_from"`
	// Missing is what no node that starts would get of the sealed log.
	Missing *missingStatus `json:"missing,omitempty"`
	// DataKey is the newest; nil: the log is not encrypted.
	DataKey *dataKeyStatus `json:"data_key,omitempty"`
}

type dataKeyStatus struct {
	Generation uint32    `json:"generation"`
	MasterKey  string    `json:"master_key"`
	Created    time.Time `json:"created"`
}

// spaceStatus is an etcd whose database is full, or short of room.
type spaceStatus struct {
	InUse int64  `json:"used_bytes"`
	Quota int64  `json:"quota_bytes"`
	Full  bool   `json:"full"` // it stores nothing
	Do    string `json:"do"`
}

func (s *spaceStatus) String() string {
	text := "the database"
	if s.Full {
		text = "rejects writes because its database has reached its quota: it"
	}
	return fmt.Sprintf("%s uses %s of %s; %s", text, humanSize(s.InUse), humanSize(s.Quota), s.Do)
}

type missingStatus struct {
	Behind  string   `json:"behind"`
	Entries string   `json:"entries"`
	Damaged []string `json:"damaged,omitempty"`
	Save    string   `json:"save,omitempty"` // the command that saves the data; none without nodes
}

type leaderStatus struct {
	nodeBrief
	LeaseTTLSeconds  int64 `json:"lease_ttl_seconds"`
	LeaseLeftSeconds int64 `json:"lease_left_seconds"`
}

type nodeStatus struct {
	ID         string    `json:"id"`
	Address    string    `json:"address"`
	TLSAddress string    `json:"tls_address,omitempty"` // as of the leader
	AZ         string    `json:"az"`
	Role       string    `json:"role"`
	Applied    uint64    `json:"applied"`
	Version    string    `json:"version"`
	Started    time.Time `json:"started"`
	// Snapshotting and SnapshotError are about the snapshots that nodes make by themselves.
	Snapshotting  time.Time `json:"snapshotting,omitzero"`
	SnapshotError string    `json:"snapshot_error,omitempty"`

	Encryption etcdfence.NodeEncryption `json:"encryption,omitzero"`
}

type snapshotStatus struct {
	Name      string    `json:"name"`
	Seq       uint64    `json:"seq"`
	CreatedAt time.Time `json:"created_at"`
	AsOf      time.Time `json:"as_of"` // of its data
}

func newStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show the status of shards, nodes, the log and snapshots",
		Long: `Shows each shard that has nodes: its primary and the time left on the primary's lease,
its nodes and the last entry each has applied, the size of the log head in etcd, the
last entry sealed to object storage, the newest snapshot, and the window for
point-in-time recovery. If part of the sealed log is missing from object storage, the
output says so and explains how to save the data.

Nodes report their applied entry once per second, so it can lag by that much.

` + exitHelp,
		Example: `  redoubt status
  redoubt status --dir /tmp/try --json
  redoubt status --config /etc/redoubt/node.yaml`,
		Args: noArgs,
	}
	asJSON := addJSON(cmd)
	t := addTarget(cmd)
	cmd.RunE = withTarget(t, func(cmd *cobra.Command, s *session, _ []string) error {
		st, err := readStatus(cmd.Context(), s)
		if st == nil {
			return err
		}
		if *asJSON {
			return errors.Join(printJSON(cmd.OutOrStdout(), st), err)
		}
		return errors.Join(st.print(cmd.OutOrStdout(), time.Now()), err)
	})
	return cmd
}

// readStatus returns what etcd says also when object storage is away, which is
// when somebody looks; the error then says so.
func readStatus(ctx context.Context, s *session) (*clusterStatus, error) {
	nodes, err := s.fence().Nodes(ctx)
	if err != nil {
		return nil, err
	}
	c := &clusterStatus{Cluster: s.conn.cluster}
	if sp, err := s.fence().Space(ctx); err == nil && sp.Short() {
		c.EtcdSpace = &spaceStatus{InUse: sp.InUse, Quota: sp.Quota, Full: sp.Full, Do: sp.Remedy()}
	}
	if r, known := retentionOf(nodes); known {
		c.retention = "; " + describeRetention(r)
	}
	snapshots, away := s.repo().List(ctx)
	if away != nil {
		c.SnapshotsError = away.Error()
	}
	for _, shard := range s.shardsOf(nodes) {
		st, err := s.on(shard).readShard(ctx, nodes, snapshots)
		if err != nil {
			return nil, err
		}
		if away == nil {
			if st.Missing, away = s.on(shard).missing(ctx, st.Sealed, nodes); away == nil && st.Missing == nil {
				st.Reach, away = s.repo().Reach(ctx, shard, s.on(shard).fence())
			}
			if away != nil {
				c.SnapshotsError = away.Error()
			}
		}
		c.Shards = append(c.Shards, *st)
	}
	return c, away
}

// shardsOf are the shards to show: the one that --shard names, else all that
// have nodes.
func (s *session) shardsOf(nodes []etcdfence.NodeInfo) []int {
	if s.sources.from["shard"] != fromDefault {
		return []int{s.shard}
	}
	shards := []int{}
	for _, n := range nodes {
		if !slices.Contains(shards, n.Shard) {
			shards = append(shards, n.Shard)
		}
	}
	if len(shards) == 0 {
		return []int{s.shard}
	}
	slices.Sort(shards)
	return shards
}

func (s *session) readShard(ctx context.Context, nodes []etcdfence.NodeInfo, snapshots []snapshot.Summary) (*shardStatus, error) {
	st, err := s.state(ctx)
	if err != nil {
		return nil, err
	}
	r := &shardStatus{
		Shard: s.shard, Nodes: []nodeStatus{}, Tail: st.Tail,
		Sealed: st.Sealed.Seq, SealedAt: st.Sealed.Time, HeadEntries: st.HeadEntries,
	}
	if r.HeadBytes, err = s.fence().HeadBytes(ctx); err != nil {
		return nil, err
	}
	if st.Leader != nil {
		r.Leader = &leaderStatus{nodeBrief: brief(st.Leader)}
		lease, err := s.etcd.TimeToLive(ctx, clientv3.LeaseID(st.Leader.LeaseID))
		if err != nil {
			return nil, fmt.Errorf("read the leader's lease: %w", err)
		}
		r.Leader.LeaseTTLSeconds, r.Leader.LeaseLeftSeconds = lease.GrantedTTL, max(lease.TTL, 0)
	}
	for _, n := range nodes {
		if n.Shard == s.shard {
			r.Nodes = append(r.Nodes, nodeStatus{n.ID, n.Address, n.TLSAddress, n.AZ, n.Role, n.Applied, n.Version, n.Started, n.Snapshotting, n.SnapshotError, n.Encryption})
		}
	}
	r.Snapshot = newestSnapshot(snapshots, s.shard)
	r.DataKey, err = s.dataKey(ctx)
	return r, err
}

func (s *session) dataKey(ctx context.Context) (*dataKeyStatus, error) {
	b, err := s.fence().DataKey(ctx)
	if b == nil {
		return nil, err
	}
	r, err := keyring.ParseRecord(b)
	return &dataKeyStatus{r.Generation, r.Wrapped.Key, r.Created}, err
}

// missing looks for what object storage has lost of a shard's log.
func (s *session) missing(ctx context.Context, sealed uint64, nodes []etcdfence.NodeInfo) (*missingStatus, error) {
	loss, err := s.repo().Checker(s.shard).Look(ctx, sealed)
	if loss == nil || err != nil {
		return nil, err
	}
	m := &missingStatus{Behind: loss.From, Entries: loss.Ranges(), Damaged: loss.Damaged}
	if from := bestHolder(nodes, s.shard); from != nil {
		m.Save = saveCommand(from)
	}
	return m, nil
}

func (m *missingStatus) String() string {
	text := fmt.Sprintf("entries %s, after %s: no node could start again; ", m.Entries, m.Behind)
	if m.Save == "" {
		return text + "restore the objects from a copy of the bucket"
	}
	return text + "save the data with `" + m.Save + "`"
}

// newestSnapshot is the one that reaches furthest into the shard's log.
func newestSnapshot(snapshots []snapshot.Summary, shard int) *snapshotStatus {
	var newest *snapshotStatus
	for _, sum := range snapshots {
		if sum.Err != nil {
			continue
		}
		part, err := sum.Manifest.Find(shard)
		if err == nil && (newest == nil || part.Position.Seq > newest.Seq) {
			newest = &snapshotStatus{sum.Name, part.Position.Seq, sum.Manifest.CreatedAt, sum.Manifest.AsOf()}
		}
	}
	return newest
}

func (c *clusterStatus) print(w io.Writer, now time.Time) error {
	for i, s := range c.Shards {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if err := s.print(w, c, now); err != nil {
			return err
		}
	}
	return nil
}

func (s *shardStatus) print(w io.Writer, c *clusterStatus, now time.Time) error {
	leader := "none"
	if l := s.Leader; l != nil {
		leader = fmt.Sprintf("%s at %s, epoch %d, lease of %d s with %d s left", l.ID, describeAddress(l.Address, l.TLSAddress), l.Epoch, l.LeaseTTLSeconds, l.LeaseLeftSeconds)
	}
	sealed := "nothing yet"
	if s.Sealed > 0 {
		sealed = fmt.Sprintf("up to entry %d, %s", s.Sealed, age(s.SealedAt, now))
	}
	newest := "none"
	if c.SnapshotsError != "" {
		newest = "unknown, object storage is unavailable"
	} else if sn := s.Snapshot; sn != nil {
		newest = fmt.Sprintf("%s, up to entry %d, %s", sn.Name, sn.Seq, age(sn.AsOf, now))
	}
	rows := [][2]string{
		{"cluster", c.Cluster},
		{"shard", strconv.Itoa(s.Shard)},
		{"primary", leader},
		{"log", fmt.Sprintf("ends at entry %d", s.Tail)},
		{"head", fmt.Sprintf("%s, %s, in etcd", plural(s.HeadEntries, "entry", "entries"), humanSize(s.HeadBytes))},
		{"sealed", sealed},
		{"snapshot", newest},
	}
	for _, n := range s.Nodes {
		if !n.Snapshotting.IsZero() {
			rows = append(rows, [2]string{"", fmt.Sprintf("%s has been creating a new one for %s", n.ID, span(now.Sub(n.Snapshotting)))})
		} else if n.SnapshotError != "" {
			rows = append(rows, [2]string{"", fmt.Sprintf("%s failed to create one: %s", n.ID, n.SnapshotError)})
		}
	}
	if s.Reach != nil {
		rows = append(rows, [2]string{"restore", describeReach(s.Reach, now) + c.retention})
	}
	if k := s.DataKey; k != nil {
		rows = append(rows, [2]string{"data key", fmt.Sprintf("%d, wrapped by %s, created %s", k.Generation, k.MasterKey, age(k.Created, now))})
	}
	for _, n := range s.Nodes {
		if n.Encryption.Waits != "" {
			rows = append(rows, [2]string{"encryption", fmt.Sprintf("blocked on %s: %s", n.ID, n.Encryption.Waits)})
		}
	}
	if e := c.EtcdSpace; e != nil {
		rows = append(rows, [2]string{"etcd", e.String()})
	}
	if s.Missing != nil {
		rows = append(rows, [2]string{"missing", s.Missing.String()})
	}
	err := details(w, rows)
	if err != nil || len(s.Nodes) == 0 {
		return err
	}
	lines := [][]string{{"NODE", "ROLE", "ADDRESS", "AZ", "APPLIED", "UP FOR", "VERSION"}}
	for _, n := range s.Nodes {
		if n.Role == node.RolePrimary.String() && (s.Leader == nil || s.Leader.ID != n.ID) {
			n.Role = "deposed" // and has not been able to say so
		}
		lines = append(lines, []string{n.ID, n.Role, describeAddress(n.Address, n.TLSAddress), n.AZ, strconv.FormatUint(n.Applied, 10), span(now.Sub(n.Started)), n.Version})
	}
	fmt.Fprintln(w)
	return table(w, lines)
}
