package exporter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sort"
	"time"

	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// markTimeout is how long a replica may publish no mark.
const markTimeout = 15 * time.Second

// Inspect asks a server what it can hold.
func Inspect(ctx context.Context, server importer.Server) (translate.Target, error) {
	conn, err := server.Connect(ctx)
	if err != nil {
		return translate.Target{}, err
	}
	defer conn.Close()
	in, err := conn.Info()
	if err != nil {
		return translate.Target{}, err
	}
	t, err := targetOf(in)
	if err != nil {
		return t, err
	}
	reply, err := conn.Do("CONFIG", "GET", "databases")
	if t.Databases = int(reply.At(1).Int()); wire.Refused(err) {
		t.Databases, err = probeDatabases(conn)
	}
	return t, err
}

// probeDatabases counts a server's databases with SELECT. It returns 0 if the server refuses them all.
func probeDatabases(conn *wire.Conn) (n int, failure error) {
	const most = 1 << 20
	n = sort.Search(most, func(db int) bool {
		err := conn.Select(db)
		if err != nil && !wire.Refused(err) {
			failure = err
		}
		return err != nil
	})
	return n, failure
}

func targetOf(in wire.Info) (translate.Target, error) {
	name := "redis-" + in["redis_version"]
	switch {
	case in["redoubt_version"] != "":
		return translate.Target{}, errors.New("it is a Redoubt node, not a Redis or Valkey server")
	case in["cluster_enabled"] == "1":
		return translate.Target{}, errors.New("it runs in cluster mode, which does not allow REPLICAOF")
	case in["valkey_version"] != "":
		name = "valkey-" + in["valkey_version"]
	}
	t, err := translate.Parse(name)
	t.JSON = in.HasModule("ReJSON") || in.HasModule("json")
	return t, err
}

// checkLink requires a replica that is following its primary.
func checkLink(in wire.Info) error {
	switch {
	case in["role"] != "slave":
		return errors.New("it is not a replica: run `redoubt export`, and send the target REPLICAOF with that address")
	case in["master_sync_in_progress"] == "1":
		return errors.New("its full sync has not finished")
	case in["master_link_status"] != "up":
		return errors.New("its replication link is down, or its full sync is being built or was refused: see the log of `redoubt export`")
	}
	return nil
}

// checkFitness requires that a replica has exactly what its mark says, and keeps it as a primary.
func checkFitness(in wire.Info, at mark) error {
	actual, err := targetOf(in)
	if err != nil {
		return err
	}
	assumed, err := translate.Parse(at.Target)
	switch limit := in.Int("maxmemory"); {
	case err != nil:
		return err
	case in["role"] != "slave" || in["master_replid"] != at.History:
		return errors.New("it has stopped following the export")
	case !actual.Accepts(assumed):
		return fmt.Errorf("it is %v, but the export is for %v: start the export again with --to", actual, assumed)
	case in["slave_read_only"] != "1":
		return errors.New("it accepts writes from clients: set replica-read-only to yes")
	case in.Int("unexpected_error_replies") > 0:
		return errors.New("replicated commands have failed on it: see its log, restart it or send it CONFIG RESETSTAT, and start the export again")
	case statsWereReset(in):
		return errors.New("it was restarted or its statistics were reset after the full sync, which hides failed commands: start the export again")
	case limit > 0 && in.Int("used_memory")-in.Int("mem_not_counted_for_evict") > limit:
		return errors.New("its data exceeds its maxmemory, so as a primary it would evict keys or refuse writes")
	}
	return nil
}

const receivedBytes = "total_net_repl_input_bytes"

// statsWereReset reports whether a replica's counters cover less than its history, whose offsets start at 0.
func statsWereReset(in wire.Info) bool {
	return in[receivedBytes] != "" && in.Int(receivedBytes) < in.Int("slave_read_repl_offset")
}

// marks reads the marks that a replica of a shard publishes.
type marks struct {
	cluster string
	shard   clusterlog.Shard
	conn    *wire.Conn
}

// subscribe returns marks whose connection ends with ctx.
func (c Cluster) subscribe(ctx context.Context, shard clusterlog.Shard, server importer.Server) (marks, error) {
	conn, err := server.Connect(ctx)
	if err != nil {
		return marks{}, err
	}
	in, err := conn.Info()
	if err == nil {
		err = c.explainLink(ctx, shard, in)
	}
	if err == nil {
		_, err = conn.Do("SUBSCRIBE", markChannel)
	}
	return marks{c.Log.Name, shard, conn}, err
}

func (ms marks) next() (at mark, _ error) {
	silent := time.AfterFunc(markTimeout, ms.conn.Close)
	message, err := ms.conn.Next()
	switch {
	case !silent.Stop():
		return at, fmt.Errorf("it has received nothing from `redoubt export` for %v", markTimeout)
	case err != nil:
		return at, err
	case json.Unmarshal(message.At(2).Text, &at) != nil:
		return at, fmt.Errorf("another client publishes on its channel %s", markChannel)
	case at.Cluster != ms.cluster || at.Shard != ms.shard.Number:
		return at, fmt.Errorf("it follows shard %d of cluster %q, not shard %d of %q", at.Shard, at.Cluster, ms.shard.Number, ms.cluster)
	}
	return at, nil
}

// catchUp waits until the replica has applied all that is committed now.
func (ms marks) catchUp(ctx context.Context) (at mark, _ error) {
	state, err := ms.shard.Log.State(ctx)
	for err == nil && (at.History == "" || at.Position.Seq < state.Tail) {
		at, err = ms.next()
	}
	if err != nil {
		return at, err
	}
	want, err := ms.shard.Log.Position(ctx, at.Position.Seq)
	if err == nil && want != at.Position {
		err = fmt.Errorf("it follows another log: it is at %v, where the shard has %v", at.Position, want)
	}
	return at, err
}

// Lag is how far a replica is behind its shard.
type Lag struct {
	Entries uint64 `json:"entries"`
	Millis  int64  `json:"ms"` // the age of its last entry, if it lacks any
}

func lagOf(at mark, tail uint64, now time.Time) Lag {
	if at.Position.Seq >= tail {
		return Lag{}
	}
	return Lag{tail - at.Position.Seq, max(0, now.UnixMilli()-at.Time)}
}

// Lag asks a replica what it has applied. It fails for one that a switch would refuse, whose position may overstate its data.
func (c Cluster) Lag(ctx context.Context, shard clusterlog.Shard, server importer.Server) (Lag, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ms, err := c.subscribe(ctx, shard, server)
	if err != nil {
		return Lag{}, err
	}
	at, err := ms.next()
	if err != nil {
		return Lag{}, err
	}
	state, err := shard.Log.State(ctx)
	if err != nil {
		return Lag{}, err
	}
	lag := lagOf(at, state.Tail, time.Now())
	conn, err := server.Connect(ctx) // the other one is subscribed
	if err != nil {
		return Lag{}, err
	}
	in, err := conn.Info()
	if err != nil {
		return Lag{}, err
	}
	return lag, checkFitness(in, at)
}
