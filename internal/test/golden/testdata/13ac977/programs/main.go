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
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/node/library"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
	"github.com/redoubtdb/redoubt/wal"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := errors.Join(manage(ctx), load(filepath.Join(os.Getenv("REDOUBT_DIR"), "s3", "redoubt", "dev", "snapshots", "golden", "0000.rdb")), chain(), serve(ctx)); err != nil {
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

// manage makes, changes and deletes a user by the API.
func manage(ctx context.Context) error {
	ca, err := os.ReadFile(os.Getenv("REDOUBT_API_CA"))
	if err != nil {
		return err
	}
	if err := os.WriteFile("token", []byte(os.Getenv("REDOUBT_TOKEN")), 0o600); err != nil {
		return err
	}
	c, err := client.New(client.Config{URL: os.Getenv("REDOUBT_API"), TokenSource: client.TokenFile("token"), CA: ca, UserAgent: "golden"})
	if err != nil {
		return err
	}
	defer c.Close()
	shop, err := c.Clusters.Get(ctx, "shop")
	if err != nil {
		return err
	}
	say("cluster", shop.Spec.Name, " has nodes of ", shop.Spec.NodeMemory, " and the ACL ", shop.Spec.ACLName)
	check, err := c.Clusters.CheckSource(ctx, "copy", wire.Source{RestoreFrom: "shop"})
	if err != nil {
		return err
	}
	say("restore", "lacks ", len(check.Missing))
	var missing *client.NotFoundError
	if _, err := c.Clusters.Import(ctx, "shop"); !errors.As(err, &missing) {
		return fmt.Errorf("the import of a cluster without one: %v", err)
	}
	made, err := c.Users.Create(ctx, wire.UserInput{Name: "program", AccessString: "on ~* +@read", Authentication: "no-password-required"})
	if err != nil {
		return err
	}
	changed, err := c.Users.Patch(ctx, "program", made.Version, map[string]any{"access_string": "on ~* +@write"})
	if err != nil {
		return err
	}
	say("user", changed.Spec.Name, " at version ", changed.Version, " has ", changed.Spec.AccessString)
	if _, err := c.Users.Delete(ctx, "program"); err != nil {
		return err
	}
	_, err = c.Users.Get(ctx, "program")
	if !errors.As(err, &missing) {
		return fmt.Errorf("a user that was deleted: %v", err)
	}
	return nil
}

// load reads a snapshot's file.
func load(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	ks := keyspace.New(keyspace.Config{Databases: 16})
	defer ks.Close()
	if _, err := rdb.Load(f, ks, rdb.LoadOptions{Size: -1}); err != nil {
		return err
	}
	say("snapshot", ks.Len(), " keys, digest ", ks.Digest())
	for name, code := range ks.Libraries().All() {
		header, err := library.Parse(code)
		if err != nil {
			return err
		}
		say("library "+name, header.Name, " is valid: ", library.ValidName(header.Name))
	}
	return nil
}

// chain writes an entry of the log and reads it.
func chain() error {
	e := wal.Position{Seq: 41, Epoch: 6}.Next(wal.KindEffects, 7, 1_700_000_000_000, []byte("\x01\x00\x03\x03set\x01k\x01v"))
	read, err := wal.Decode(wal.Encode(nil, e))
	if err != nil {
		return err
	}
	if read.Position() != e.Position() {
		return fmt.Errorf("the entry at %v is read as the one at %v", e.Position(), read.Position())
	}
	return wal.EachUnit(read.Payload, func(unit []wal.Effect) error {
		say("entry", read.Seq, fmt.Sprintf(", checksum %016x: %s", read.Chain, unit[0].Args))
		return nil
	})
}

// serve runs a node of a new cluster on a dev's etcd and object storage.
func serve(ctx context.Context) error {
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Getenv("ETCD")}, DialTimeout: 10 * time.Second})
	if err != nil {
		return err
	}
	defer etcd.Close()
	store, err := s3segments.OpenStore(ctx, s3segments.Config{
		URL: "s3://redoubt", Cluster: "program", Endpoint: os.Getenv("S3"), Region: "us-east-1", PathStyle: true,
	})
	if err != nil {
		return err
	}
	n, err := node.New(node.Config{Cluster: "program", NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0", Etcd: etcd, Store: store})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- n.Run(running) }()
	c := redis.NewClient(&redis.Options{Addr: n.Addr(), MaxRetries: 100, MinRetryBackoff: 20 * time.Millisecond, MaxRetryBackoff: 100 * time.Millisecond})
	defer c.Close()
	if err := c.Set(ctx, "k", "v", 0).Err(); err != nil {
		return err
	}
	value, err := c.Get(ctx, "k").Result()
	if err != nil {
		return err
	}
	say("node", strings.ToLower(n.Role().String()), " says ", value)
	stop()
	if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return n.Close()
}
