// Command program was written for this release, with the packages that other modules can
// import.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/node/endpoint"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := errors.Join(manage(ctx), relay(ctx), load(filepath.Join(os.Getenv("REDOUBT_DIR"), "s3", "redoubt", "dev", "snapshots", "golden", "0000.rdb"))); err != nil {
		log.Fatal(err)
	}
}

// say prints what must be the same in later versions.
func say(what string, values ...any) {
	b, err := json.Marshal(map[string]any{what: fmt.Sprint(values...)})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", b)
}

// manage finds the write of a key through the API, and undoes it with a live restore.
func manage(ctx context.Context) error {
	ca, err := os.ReadFile(os.Getenv("REDOUBT_API_CA"))
	if err != nil {
		return err
	}
	warn := func(_ context.Context, message string) { log.Print(message) }
	c, err := client.New(client.Config{URL: os.Getenv("REDOUBT_API"), Token: wire.Secret(os.Getenv("REDOUBT_TOKEN")), CA: ca, Warn: warn})
	if err != nil {
		return err
	}
	defer c.Close()
	etcds, err := c.EtcdClusters(ctx)
	if err != nil {
		return err
	}
	say("etcd", etcds[0].Name)
	var write struct{ Seq uint64 }
	read := func(l client.Line) error {
		if l.Change == nil {
			return nil
		}
		return json.Unmarshal(l.Change, &write)
	}
	if err := c.Clusters.Changes(ctx, "shop", client.ChangesQuery{From: "oldest", Match: []string{"after"}, Deltas: true, Once: true}, read); err != nil {
		return err
	}
	say("last change", write.Seq)
	write.Seq = 0
	if err := c.Clusters.History(ctx, "shop", client.HistoryQuery{Key: []byte("after")}, read); err != nil {
		return err
	}
	say("history", write.Seq)
	plan, err := c.Clusters.PlanRestore(ctx, "shop", wire.RestoreRequest{AtSeq: write.Seq - 1, Match: []string{"after"}, Mode: "exact"}, func(wire.RestoreProgress) {})
	if err != nil {
		return err
	}
	restore, err := c.Clusters.StartRestore(ctx, "shop", plan.Basis)
	if err == nil {
		restore, err = c.Clusters.WaitRestore(ctx, "shop", restore, func(*wire.Restore) {})
	}
	if err != nil {
		return err
	}
	say("restore", restore.State, ", deleted ", restore.Deleted, " of ", plan.Delete.Count, ", indexes ", plan.Indexes)
	return errors.Join(regions(ctx, c), operate(ctx, c))
}

// operate reads the health report, and postpones the finalization of an upgrade.
func operate(ctx context.Context, c *client.Client) error {
	health, err := c.Conditions(ctx)
	if err != nil {
		return err
	}
	say("machines", len(health.Machines))
	done, err := c.Clusters.FinalizeUpgrade(ctx, "shop", wire.FinalizeUpgrade{After: "30d"})
	if err != nil {
		return err
	}
	say("finalized level", done.Level)
	return nil
}

// regions asks for changes of region, which a cluster without a mirror refuses.
func regions(ctx context.Context, c *client.Client) error {
	errs, change := map[string]error{}, wire.ChangeRegion{Generation: 1}
	_, errs["region"] = c.Clusters.Region(ctx, "shop")
	_, errs["wait"] = c.Clusters.WaitRegion(ctx, "shop", func(p *wire.RegionPair) bool { return p.Settled })
	_, errs["switchover"] = c.Clusters.Switchover(ctx, "shop", change)
	_, errs["cancel"] = c.Clusters.CancelSwitchover(ctx, "shop", change)
	_, errs["preview"] = c.Clusters.PreviewPromotion(ctx, "shop")
	_, errs["promote"] = c.Clusters.Promote(ctx, "shop", wire.Promote{Generation: 1, AllowDataLoss: true})
	_, errs["detach"] = c.Clusters.Detach(ctx, "shop", change)
	errs["lost writes"] = c.Clusters.LostWrites(ctx, "shop", client.LostWritesQuery{Promotion: 1}, func(client.Line) error { return nil })
	for what, err := range errs {
		refusal, ok := errors.AsType[*client.Error](err)
		if !ok {
			return fmt.Errorf("%s without a mirror: %v", what, err)
		}
		say(what, refusal.Status)
	}
	return nil
}

// relay reads from the dev's own cluster through a sidecar.
func relay(ctx context.Context) error {
	sidecar, err := endpoint.OpenSidecar(endpoint.SidecarConfig{Nodes: []string{os.Getenv("NODE")}, Listen: "127.0.0.1:0"})
	if err != nil {
		return err
	}
	defer sidecar.Close()
	c := redis.NewClient(&redis.Options{Addr: sidecar.Addr(), ReadTimeout: time.Minute})
	defer c.Close()
	greeting, err := c.Get(ctx, "greeting").Result()
	say("sidecar", greeting)
	return err
}

// load reads a document and the index definitions from a snapshot's file.
func load(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	ks := keyspace.New(keyspace.Config{Databases: 16})
	defer ks.Close()
	if _, err := rdb.Select(f, ks, func(_ int, key []byte) bool { return string(key) == "document" }); err != nil {
		return err
	}
	document, ok := ks.DB(0).Lookup([]byte("document"))
	if !ok {
		return errors.New("the snapshot has no document")
	}
	say("document", ks.Len(), " key: ", document.JSON().Root().String())
	var digester keyspace.Digester
	digester.Add(0, document)
	say("digest", digester.Digest())
	for _, d := range ks.Indexes().All() {
		say("index "+d.Name, d.Args, ks.Indexes().Aliases())
	}
	return nil
}
