package regions

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	patience = 3 * time.Minute
	password = "old-password"
)

func init() { logging.Disable() } // of each failed dial

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// region is one side of a pair.
type region struct {
	t       *testing.T
	name    string
	command func(args ...string) testenv.Command
	client  redis.UniversalClient
	reader  redis.UniversalClient // sends READONLY
	bucket  *testenv.Proxy        // the other region's way to its bucket
}

func (r *region) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	out, code, err := testenv.Run(ctx, r.command(args...))
	if err != nil || code != 0 {
		return out, fmt.Errorf("redoubt %s in %s: exit code %d, %v\n%s", args, r.name, code, err, out)
	}
	return out, nil
}

func (r *region) run(args ...string) string {
	r.t.Helper()
	out, err := r.try(args...)
	must(r.t, err)
	return out
}

func (r *region) refuses(why string, args ...string) {
	r.t.Helper()
	if out, err := r.try(args...); err == nil || !strings.Contains(out, why) {
		r.t.Fatalf("redoubt %s in %s should fail with %q, and has printed:\n%s", args, r.name, why, out)
	}
}

func (r *region) switchOver() {
	r.t.Helper()
	r.run("switchover", "--timeout", patience.String())
}

// status is the output of `redoubt standby status`.
type status struct {
	Role, Phase string
	Settled     bool
	Shards      []struct{ Mode string }
}

func (r *region) await(what string, ok func(status) bool) {
	r.t.Helper()
	testenv.Eventually(r.t, patience, r.name+" is "+what, func(context.Context) error {
		out, err := r.try("standby", "status", "--json")
		if err != nil {
			return err
		}
		var st status
		if err := json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{\n")):])).Decode(&st); err != nil || !ok(st) {
			return fmt.Errorf("its status is %s", out)
		}
		return nil
	})
}

func (r *region) awaitRole(role string) {
	r.t.Helper()
	r.await("the "+role, func(st status) bool { return st.Role == role && st.Settled })
}

// connect creates a client that repeats no command.
func (r *region) connect(addr, user string, sharded bool) {
	options := redis.UniversalOptions{
		Addrs: []string{addr}, Username: user, Password: password, IsClusterMode: sharded, Protocol: 2,
		MaxRetries: -1, MaxRedirects: -1, ReadTimeout: patience,
	}
	readOnly := options
	readOnly.OnConnect = func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() }
	client, reader := redis.NewUniversalClient(&options), redis.NewUniversalClient(&readOnly)
	r.client, r.reader = client, reader
	r.t.Cleanup(func() {
		_ = client.Close()
		_ = reader.Close()
	})
}

// formerPrimaryRead is the reply to a read without READONLY in a former primary region.
const formerPrimaryRead = "READONLY You can't read against a standby"

// do sends a command, given as words or as arguments. If a former primary refuses it as a read, it accepts stale data.
func (r *region) do(words string, more ...any) (any, error) {
	reply, err := r.doWith(r.client, words, more...)
	if redis.HasErrorPrefix(err, formerPrimaryRead) {
		return r.doWith(r.reader, words, more...)
	}
	return reply, err
}

func (r *region) doWith(client redis.UniversalClient, words string, more ...any) (any, error) {
	var args []any
	for word := range strings.FieldsSeq(words) {
		args = append(args, word)
	}
	reply, err := client.Do(r.t.Context(), append(args, more...)...).Result()
	if c, ok := client.(*redis.ClusterClient); ok && err != nil {
		c.ReloadState(r.t.Context())
	}
	return reply, err
}

// awaitReply repeats a command until its reply or error starts with want.
func (r *region) awaitReply(want, words string, more ...any) {
	r.t.Helper()
	testenv.Eventually(r.t, patience, fmt.Sprintf("%s answers %s with %.200s", r.name, words, want), func(context.Context) error {
		reply, err := r.do(words, more...)
		if err != nil && strings.HasPrefix(err.Error(), want) || err == nil && fmt.Sprint(reply) == want {
			return nil
		}
		return fmt.Errorf("got %.200s, %v", fmt.Sprint(reply), err)
	})
}

// devRegion is a region that `redoubt dev` runs.
type devRegion struct {
	region
	*cluster.Dev
}

func newDev(t *testing.T, name string, sharded bool) *devRegion {
	d := &devRegion{Dev: cluster.NewDev(t, testenv.Redoubt(t), "--segment-age", "1s", "--lease-ttl", "30s", "--log-level", "info")}
	d.region = region{t: t, name: name, command: d.Command}
	port := d.Port
	if !sharded {
		port = testenv.FreePort(t)
		d.Args = append(d.Args, "--primary-port", strconv.Itoa(port))
	}
	d.connect(fmt.Sprint("127.0.0.1:", port), "", sharded)
	return d
}

// start runs dev with additional flags, and waits until it is ready.
func (d *devRegion) start(flags ...string) {
	d.t.Helper()
	d.Start(flags...)
	d.t.Cleanup(func() { d.Terminate(patience) }) // its children write to the directory until they have exited
}

// loads counts how often a node has loaded its data.
func (d *devRegion) loads() int { return strings.Count(d.Log(), "msg=loaded ") }

// newPair prepares a primary region with additional flags, and its standby.
func newPair(t *testing.T, replicas string, flags ...string) (a, b *devRegion) {
	testenv.Extended(t)
	t.Parallel()
	sharded := slices.Contains(flags, "--shards")
	a, b = newDev(t, "a", sharded), newDev(t, "b", sharded)
	for d, other := range map[*devRegion]*devRegion{a: b, b: a} {
		port := strconv.Itoa(testenv.FreePort(t))
		d.bucket = testenv.NewProxy(t, "127.0.0.1:"+port)
		d.Args = append(d.Args, "--s3-port", port, "--replicas", replicas)
		other.Args = append(other.Args, "--peer-endpoint", "http://"+d.bucket.Addr())
	}
	a.Args = slices.Concat(a.Args, flags, []string{"--requirepass", password})
	return a, b
}

// startPair pairs the regions by the primary's directory.
func startPair(t *testing.T, replicas string, flags ...string) (a, b *devRegion) {
	a, b = newPair(t, replicas, flags...)
	a.start()
	b.start("--standby-of", a.Dir)
	return a, b
}

// startPairByURL pairs them as on two machines, where the standby inherits no flags.
func startPairByURL(t *testing.T, replicas string, flags ...string) (a, b *devRegion) {
	a, b = newPair(t, replicas, flags...)
	b.Args = slices.Concat(b.Args, flags, []string{"--requirepass", password})
	keys := func(d *devRegion) string { return filepath.Join(d.Dir, "credentials") }
	must(t, os.Mkdir(b.Dir, 0o700))
	must(t, os.WriteFile(keys(b), []byte("\ufeff[default]\r\naws_access_key_id = of-b\r\naws_secret_access_key = secret-of-b\r\n"), 0o600))
	a.start("--mirror-to", "s3://redoubt", "--peer-credentials", keys(b))
	b.start("--standby-of", "s3://redoubt", "--peer-credentials", keys(a))
	return a, b
}
