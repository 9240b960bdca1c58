package testenv

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// redisReady bounds the time from a start until redis-server has loaded its data
// and answers PING.
const redisReady = 60 * time.Second

// RedisBuild names a server that scripts/bootstrap installs.
type RedisBuild string

// Debian's is the oracle of what Redis 7.0 has. The others are for later commands, and for the
// files and streams of other versions.
const (
	RedisDebian RedisBuild = "redis-server"
	Redis62     RedisBuild = "redis-6.2"
	Redis74     RedisBuild = "redis-7.4"
	Redis8      RedisBuild = "redis-8.8"
	Valkey9     RedisBuild = "valkey-9.1"
)

// Redis is a running redis-server or valkey-server.
type Redis struct {
	Addr string // host:port

	t    TB
	dir  string
	proc *Process
}

// StartRedis starts Debian's redis-server in a fresh directory, without persistence
// unless args ask for it ("--appendonly", "yes", ...), and returns when it
// answers PING.
func StartRedis(t TB, args ...string) *Redis {
	t.Helper()
	return RedisDebian.Start(t, args...)
}

// Start is StartRedis of this build.
func (b RedisBuild) Start(t TB, args ...string) *Redis {
	t.Helper()
	if b != Redis62 { // where DEBUG is always there
		args = append([]string{"--enable-debug-command", "yes"}, args...)
	}
	r := &Redis{t: t, dir: t.TempDir()}
	launch := func() []*Process {
		port := FreePort(t)
		r.Addr = addr(port)
		r.proc = Start(t, Command{
			Name: string(b) + "-" + strconv.Itoa(port),
			Path: Tool(t, string(b)),
			Args: append([]string{
				"--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--dir", r.dir,
				"--save", "", "--daemonize", "no",
			}, args...),
		})
		return []*Process{r.proc}
	}
	StartServer(t, string(b), launch, r.ready)
	return r
}

func (r *Redis) ready() error {
	return r.proc.Ready(redisReady, func(ctx context.Context) error { return PingRedis(ctx, r.Addr) })
}

// PingRedis returns nil when the server at addr answers PING with PONG: it
// serves and is not loading. A server that refuses PING for want of a password
// serves, too.
func PingRedis(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := conn.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return err
	}
	if line = strings.TrimSpace(line); line != "+PONG" && !strings.HasPrefix(line, "-NOAUTH") {
		return fmt.Errorf("PING: %s", line)
	}
	return nil
}

// Dir returns the server's working directory, where its .rdb and AOF are.
func (r *Redis) Dir() string { return r.dir }

// Process returns the server's process.
func (r *Redis) Process() *Process { return r.proc }

// Kill sends SIGKILL and returns when the server is gone.
func (r *Redis) Kill() { r.t.Helper(); r.proc.Kill() }

// Restart starts a killed server again on its address and data, and returns when
// it answers.
func (r *Redis) Restart() {
	r.t.Helper()
	r.proc.Restart()
	if err := r.ready(); err != nil {
		r.t.Fatalf("restart redis-server: %v", err)
	}
}
