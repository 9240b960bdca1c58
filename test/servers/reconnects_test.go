package servers

import (
	"context"
	"flag"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/snippet"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var reconnectsFlag = flag.Bool("reconnects", false, "run the tests of make reconnects")

// reconnectLimit is the longest pause that docs/getting-started/connecting.md states for a client without a sidecar.
const reconnectLimit = 20 * time.Second

// writeLoops go before a snippet's PING, and never end. Three workers share the client, and their keys are on three shards.
var writeLoops = map[string]string{
	"redis-py": `import threading, time
def work(key):
    while True:
        try:
            client.incr(key)
            os.write(1, f"wrote {key} {int(time.time() * 1000)}\n".encode())
        except Exception as e:
            os.write(1, f"failed {e!r}\n".encode())
        time.sleep(0.25)
for key in "ab":
    threading.Thread(target=work, args=[key]).start()
work("c")`,
	"ioredis": `const work = (key) => client.incr(key)
		.then(() => console.log("wrote", key, Date.now()), (e) => console.log("failed", e.message))
		.then(() => setTimeout(work, 250, key));
	return ["a", "b", "c"].forEach(work);`,
	"go-redis": `for _, key := range []string{"a", "b", "c"} {
		go func() {
			for ; ; time.Sleep(250 * time.Millisecond) {
				if err := client.Incr(context.Background(), key).Err(); err != nil {
					fmt.Println("failed", err)
				} else {
					fmt.Println("wrote", key, time.Now().UnixMilli())
				}
			}
		}()
	}
	select {}`,
	"lettuce": `for (String key : "a b c".split(" ")) {
		java.util.concurrent.Executors.newScheduledThreadPool(1).scheduleWithFixedDelay(() -> {
			try {
				connection.sync().incr(key);
				System.out.println("wrote " + key + " " + System.currentTimeMillis());
			} catch (RuntimeException e) {
				System.out.println("failed " + e);
			}
		}, 0, 250, TimeUnit.MILLISECONDS);
	}
	new java.util.concurrent.Semaphore(0).acquireUninterruptibly();`,
}

var (
	pingLine  = regexp.MustCompile(`.*\.[pP]ing\(`)
	wroteLine = regexp.MustCompile(`wrote ([abc]) (\d+)\n`)
)

func TestReconnectsByAddress(t *testing.T) { measureReconnects(t) }

func TestReconnectsByName(t *testing.T) { measureReconnects(t, "--endpoint-address", sharedName) }

// measureReconnects cuts the power of each machine in turn, while all snippets write to clusters of both modes.
func measureReconnects(t *testing.T, initFlags ...string) {
	if !*reconnectsFlag && !cluster.Isolated() {
		t.Skip("run make reconnects")
	}
	onSite(t, func(s *site) {
		s.shareName()
		login := s.createBothModes(3, "")
		// On the router itself, connecting to a machine that is cut off would fail at once.
		host := s.network.NewMachine("application", s.program).Host
		onHost := func(library, source string) testenv.Command {
			c := s.compile(library, source, login)
			entered := host.Command(c.Path, c.Args...)
			c.Path, c.Args = entered.Path, entered.Args
			return c
		}
		type client struct {
			name   string
			ping   testenv.Command
			writer *testenv.Process
		}
		var clients []client
		for _, name := range []string{"shop", "events"} {
			for _, library := range snippet.Clients {
				source := s.snippetOf(name, library)
				looping := pingLine.ReplaceAllString(source, writeLoops[library]+"\n$0")
				writer := testenv.Start(t, onHost(library, looping))
				longestPause(t, writer, time.Now(), time.Now())
				clients = append(clients, client{name + " " + library, onHost(library, source), writer})
			}
		}
		for i, m := range s.machines {
			cut := time.Now()
			m.Host.Freeze()
			s.network.Cut(m.Host.Address, cluster.Everybody)
			m.PowerOff()
			for _, c := range clients {
				// A client may stall again after its first write, on another dead connection.
				pause := longestPause(t, c.writer, cut, cut.Add(reconnectLimit+5*time.Second))
				t.Logf("%s is off: %-15s paused for %4.1f s; %d errors so far", m.Name, c.name, pause.Seconds(), strings.Count(c.writer.Log(), "\nfailed "))
				if pause > reconnectLimit {
					t.Errorf("%s paused for more than %v", c.name, reconnectLimit)
				}
			}
			if i == 0 { // a new process must get past the first address
				for _, c := range clients {
					if out, _ := cluster.Run(t, c.ping); !pong.MatchString(out) {
						t.Errorf("%s does not start while %s is off:\n%s", c.name, m.Name, out)
					}
				}
			}
			s.network.Heal()
			m.Start().AwaitReady()
			s.awaitMachines()
			m.AwaitOutput("cluster show shop", "status available")
			m.AwaitOutput("cluster show events", "status available")
		}
	}, initFlags...)
}

// longestPause waits until every worker has written after until. It returns the longest gap of any worker that ended after from.
func longestPause(t *testing.T, writer *testenv.Process, from, until time.Time) (longest time.Duration) {
	t.Helper()
	time.Sleep(time.Until(until)) // the length of the measurement
	must(t, writer.Ready(patience, func(context.Context) error {
		last := map[string]time.Time{"a": from, "b": from, "c": from}
		for _, line := range wroteLine.FindAllStringSubmatch(writer.Log(), -1) {
			ms, _ := strconv.ParseInt(line[2], 10, 64) // the pattern has only digits
			key, at := line[1], time.UnixMilli(ms)
			if at.After(from) {
				longest = max(longest, at.Sub(last[key]))
			}
			last[key] = at
		}
		for key, at := range last {
			if !at.After(until) {
				return fmt.Errorf("worker %s has not written for %v", key, time.Since(at))
			}
		}
		return nil
	}))
	return longest
}
