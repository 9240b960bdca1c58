package importer

import (
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// releaseSource undoes whatever a switch has done to a source with default settings.
const releaseSource = "CONFIG SET min-replicas-to-write 0; CLIENT UNPAUSE"

// printedRelease returns the command that a result gives for releasing its source.
func printedRelease(t *testing.T, r Result) string {
	t.Helper()
	_, rest, found := strings.Cut(r.String(), "To release the source, send it ")
	if !found {
		t.Fatalf("it does not say how to release the source:\n%v", r)
	}
	command, _, _ := strings.Cut(rest, ".")
	return command
}

func (p *peer) wantRetired() {
	p.t.Helper()
	for _, write := range []string{"INCR n", "EVAL return(redis.call('INCR','n')) 0"} {
		if _, err := p.try(words(write)...); respreply.Code(err) != "NOREPLICAS" {
			p.t.Fatalf("%s after the switch: %v", write, err)
		}
	}
}

func sourceRefusesWrites(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian, "--min-replicas-to-write", "2", "--min-replicas-max-lag", "0")
	from.do("INCR n")
	c := config(to, from)
	release := printedRelease(t, begin(t, c).switched())
	from.wantRetired()
	from.want("GET n", "1")
	from.want(release+"; INCR n", "2")
	from.want("CONFIG GET min-replicas-to-write", "min-replicas-to-write 2")

	t.Log("a retired source can be imported again")
	c.Replace = true
	begin(t, c).switched()
	r := begin(t, c).reach(PhaseFollowing)
	from.await("PUBLISH news x; WAIT 1 1000", "1")
	release = printedRelease(t, r.switched())
	from.wantRetired()
	from.want(release+"; INCR n", "3")
}

func sourceHoldsWrites(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	from.do("ACL SETUSER mover on >pw ~* +@all -config|set")
	c := config(to, from)
	c.Replace = true
	for _, way := range []struct {
		user, password string
		pause          time.Duration
	}{{"mover", "pw", 0}, {"", "", time.Hour}} {
		c.Sources[0].User, c.Sources[0].Password, c.Pause = way.user, way.password, way.pause
		result := begin(t, c).switched()
		if result.PausedUntil.IsZero() != (way.pause == 0) {
			t.Errorf("with a pause of %v: %+v", way.pause, result)
		}

		written := make(chan error, 1)
		go func() { // ends with the test's context
			_, err := from.try([]string{"INCR", "n"})
			written <- err
		}()
		eventually(t, "the write to wait", func() bool { return from.info().Int("blocked_clients") == 1 })
		from.do(printedRelease(t, result))
		must(t, <-written)
	}
}

// pauseHasNoEnd reads the duration from the wire, because Redis does not report when a pause ends.
func pauseHasNoEnd(t *testing.T, to *peer) {
	from := startSource(t, testenv.RedisDebian)
	pause := regexp.MustCompile(`\nPAUSE\r\n\$\d+\r\n(\d+)\r`)
	var lastMillis atomic.Int64
	c := config(to, from)
	c.Sources[0] = from.tapped(func(_ net.Conn, sent []byte) {
		if m := pause.FindSubmatch(sent); m != nil {
			millis, _ := strconv.ParseInt(string(m[1]), 10, 64) // 0 fails the test
			lastMillis.Store(millis)
		}
	})
	begin(t, c).switched()
	if last := time.Duration(lastMillis.Load()) * time.Millisecond; last < 10*365*24*time.Hour {
		t.Errorf("a source that cannot be configured would accept writes after %v", last)
	}
}

// Scripts of Redis 6.2 ignore min-replicas-to-write, so only the pause stops them.
func TestRetireKeepsAnOldSourcePaused(t *testing.T) {
	from := startSource(t, testenv.Redis62)
	conn, in, err := from.inspect(t.Context())
	must(t, err)
	b, err := (&attempt{importer: new(importer)}).chooseBrake(conn, in)
	must(t, err)
	must(t, b.apply(conn, forever))
	notes := retireAll([]*stopped{{source: &source{Server: from.Server}, control: conn, brake: b, final: in}}, 0)

	written := make(chan error, 1)
	go func() { // ends with the test's context
		_, err := from.try([]string{"EVAL", "return redis.call('INCR','n')", "0"})
		written <- err
	}()
	eventually(t, "the script to wait or end", func() bool { return len(written) > 0 || from.info().Int("blocked_clients") == 1 })
	if len(written) > 0 {
		t.Fatalf("the script has run: %v", <-written)
	}
	from.do(printedRelease(t, Result{Switched: true, Notes: notes}))
	must(t, <-written)
}

// TestRetireAnswersTheWritesThatWait needs no cluster.
func TestRetireAnswersTheWritesThatWait(t *testing.T) {
	from := startSource(t, testenv.RedisDebian, "--min-replicas-max-lag", "0")
	conn, in, err := from.inspect(t.Context())
	must(t, err)
	b, err := (&attempt{importer: new(importer)}).chooseBrake(conn, in)
	must(t, err)
	must(t, b.apply(conn, forever))
	written := make(chan error, 1)
	go func() { // ends with the test's context
		_, err := from.try([]string{"INCR", "n"})
		written <- err
	}()
	eventually(t, "the write to wait", func() bool { return from.info().Int("blocked_clients") == 1 })

	notes := retireAll([]*stopped{{source: &source{Server: from.Server}, control: conn, brake: b, final: in}}, 0)
	if err := <-written; respreply.Code(err) != "NOREPLICAS" {
		t.Errorf("the waiting write got %v", err)
	}
	from.wantRetired()
	release, err := ReleaseCommand(conn)
	if err != nil || release == nil {
		t.Errorf("an export would not release it: %v", err)
	}
	from.want(printedRelease(t, Result{Switched: true, Notes: notes})+"; INCR n", "1")
	from.want("CONFIG GET min-replicas-max-lag", "min-replicas-max-lag 0")
}
