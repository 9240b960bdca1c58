// Command program uses the Go client, the only Go API that the manual of this release shows.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := manage(ctx); err != nil {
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
