package testenv

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// StartPgBouncer puts Debian's PgBouncer in front of the server, with a pool_mode and that many server connections
// for each user. It admits the users test and runner, and returns its address.
func (p *Postgres) StartPgBouncer(mode string, connections int) (address string) {
	t := p.t
	t.Helper()
	program := "/usr/sbin/pgbouncer" // which is not on every user's PATH
	if _, err := os.Stat(program); err != nil {
		program = Tool(t, "pgbouncer")
	}
	host, serverPort, _ := net.SplitHostPort(p.Addr)
	write := func(name, text string) string {
		path := filepath.Join(p.dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatalf("%v", err)
		}
		return path
	}
	var proc *Process
	StartServer(t, "pgbouncer", func() []*Process {
		port := FreePort(t)
		address = addr(port)
		config := write("pgbouncer-"+strconv.Itoa(port)+".ini", fmt.Sprintf(`[databases]
* = host=%s port=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = trust
auth_file = %s
pool_mode = %s
default_pool_size = %d
server_round_robin = 1
`, host, serverPort, port, write("pgbouncer-users", "\"test\" \"\"\n\"runner\" \"\"\n"), mode, connections))
		proc = Start(t, p.unprivileged(Command{Name: "pgbouncer", Path: program, Args: []string{config}, Dir: p.dir}))
		return []*Process{proc}
	}, func() error {
		return proc.Ready(time.Minute, func(ctx context.Context) error {
			c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				return err
			}
			return c.Close()
		})
	})
	return address
}
