package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// asGoRedis is the first argument of a test program that is to be the application with go-redis.
const asGoRedis = "go-redis"

func TestMain(m *testing.M) {
	if len(os.Args) == 3 {
		// This program is an application, see there.
		if run := map[string]func(string) error{asGoRedis: runGoRedis, asAsynq: runAsynq, asRueidis: runRueidis, asRueidisWorkers: runRueidisWorkers, asInFlight: runInFlight}[os.Args[1]]; run != nil {
			if err := run(os.Args[2]); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
			return
		}
	}
	os.Exit(m.Run())
}

// runGoRedis is the application with go-redis: all workers share a client and its pool.
func runGoRedis(config string) error {
	var s settings
	if err := json.Unmarshal([]byte(config), &s); err != nil {
		return err
	}
	client, err := s.goRedis()
	if err != nil {
		return err
	}
	ctx := context.Background()
	s.runWorkers(
		func(key string) (int64, error) { return client.Incr(ctx, key).Result() },
		func(key string) (int64, error) { return client.Get(ctx, key).Int64() })
	return nil
}

// runWorkers runs the workers of an application in Go. It does not return. read may be nil.
func (s *settings) runWorkers(count, read func(key string) (int64, error)) {
	var wg sync.WaitGroup
	for i := range s.Workers {
		wg.Go(func() { s.work(i, count, read) })
	}
	wg.Wait()
}

// goRedis is a client with the library's default settings.
func (s *settings) goRedis() (redis.UniversalClient, error) {
	var overTLS *tls.Config
	if s.CA != "" {
		pem, err := os.ReadFile(s.CA)
		if err != nil {
			return nil, err
		}
		overTLS = &tls.Config{RootCAs: x509.NewCertPool()}
		overTLS.RootCAs.AppendCertsFromPEM(pem)
	}
	if s.ClusterMode {
		return redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: []string{net.JoinHostPort(s.Host, strconv.Itoa(s.Port))}, Username: s.Username, Password: s.Password, TLSConfig: overTLS,
		}), nil
	}
	if s.Sentinels == nil {
		return redis.NewClient(&redis.Options{
			Addr: net.JoinHostPort(s.Host, strconv.Itoa(s.Port)), Username: s.Username, Password: s.Password, TLSConfig: overTLS,
		}), nil
	}
	o := &redis.FailoverOptions{MasterName: s.Cluster, Username: s.Username, Password: s.Password, TLSConfig: overTLS}
	for _, e := range s.Sentinels {
		o.SentinelAddrs = append(o.SentinelAddrs, net.JoinHostPort(e.Host, strconv.Itoa(e.Port)))
	}
	return redis.NewFailoverClient(o), nil
}

func (s *settings) work(worker int, count, read func(key string) (int64, error)) {
	key := fmt.Sprintf("%s:%d", s.Key, worker)
	for reads := false; ; reads = !reads && read != nil {
		said := line{Worker: worker, Op: "count"}
		var err error
		if reads {
			said.Op = "read"
			said.Value, err = read(key)
		} else {
			said.Value, err = count(key)
		}
		if err != nil {
			said.Error = err.Error()
		}
		said.At = float64(time.Now().UnixMicro()) / 1000
		b, err := json.Marshal(said)
		if err != nil {
			panic(err)
		}
		os.Stdout.Write(append(b, '\n'))
		time.Sleep(time.Duration(s.PauseMs) * time.Millisecond)
	}
}
