package servers

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func (m *machine) certPool(file string) *x509.CertPool {
	pem, err := os.ReadFile(file)
	must(m.t, err)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	return pool
}

// trustsBothRegions replaces the application's CA with the file that one region writes.
func (a *application) trustsBothRegions(m *machine) {
	file := filepath.Join(m.t.TempDir(), "ca.pem")
	m.AwaitOutput("cluster connection shop --ca-file "+file, "fits both regions")
	a.options.TLSConfig.RootCAs = m.certPool(file)
}

// at returns the application's login for the endpoint of a cluster.
func (a *application) at(m *machine, cluster string) *redis.Options {
	var conn struct{ Addresses []string }
	must(m.t, json.Unmarshal([]byte(m.Run(0, "cluster", "connection", cluster, "--json", "--ca-file", filepath.Join(m.t.TempDir(), "unused.pem"))), &conn))
	options := *a.options
	options.Addr, options.ReadTimeout = conn.Addresses[0], patience
	return &options
}

func (m *machine) createUser(name string) {
	m.says(0, "user create "+name+" --cluster shop --access-string on")
}

// awaitUsers waits until a region's nodes have exactly these users.
func (a *application) awaitUsers(m *machine, want string) {
	c := redis.NewClient(a.at(m, "shop"))
	defer c.Close()
	testenv.Eventually(m.t, patience, "the users "+want, func(ctx context.Context) error {
		users, err := c.Do(ctx, "ACL", "USERS").StringSlice()
		if slices.Sort(users); strings.Join(users, " ") != want {
			return fmt.Errorf("got %v, %v", users, err)
		}
		return nil
	})
}

// catalogsIn returns the files of a mirror's catalogs, the oldest first.
func (m *machine) catalogsIn(s3 *stores.S3) []string {
	files, err := filepath.Glob(s3.ObjectPath("*/shop/mirror/catalog/*"))
	if len(files) == 0 {
		m.t.Fatalf("the mirror has no catalog: %v", err)
	}
	return files
}

// isHiddenIn requires that no catalog in a mirror has the hash of the application's password.
func (a *application) isHiddenIn(m *machine, s3 *stores.S3) {
	for _, file := range m.catalogsIn(s3) {
		if b, _ := os.ReadFile(file); bytes.Contains(b, fmt.Appendf(nil, "%x", sha256.Sum256([]byte(a.options.Password)))) {
			m.t.Errorf("%s has the password's hash", file)
		}
	}
}

// writesToADrill adds an order that later calls of write would notice in the pair.
func (a *application) writesToADrill(m *machine) {
	ctx := m.t.Context()
	m.says(0, "standby drill --cluster shop --node-memory 256MiB", "was created")
	c := redis.NewClient(a.at(m, "shop-drill"))
	defer c.Close()
	testenv.Eventually(m.t, patience, "a write to the drill", func(ctx context.Context) error { return c.SAdd(ctx, "orders", "drill").Err() })
	if copied, err := c.SIsMember(ctx, "orders", 1).Result(); !copied {
		m.t.Errorf("the drill lacks the standby's data: %v", err)
	}
	if c.Do(ctx, "AUTH", "default", "any").Err() == nil {
		m.t.Error("the drill accepts the default user")
	}
	m.says(2, "cluster update shop-drill --mirror-store other", "cannot reach another region")
	m.says(0, "cluster delete shop-drill")
}

// isSentAwayBy requires that a former primary's endpoint answers a command, and closes the connection.
func (a *application) isSentAwayBy(m *machine, command, reply string) {
	o := a.at(m, "shop")
	testenv.Eventually(m.t, patience, "a disconnection after "+command, func(context.Context) error {
		c, err := tls.Dial("tcp", o.Addr, o.TLSConfig)
		if err != nil {
			return err
		}
		defer c.Close()
		must(m.t, c.SetDeadline(time.Now().Add(8*time.Second))) // for one attempt
		fmt.Fprintf(c, "AUTH %s %s\r\n%s\r\nPING last\r\n", o.Username, o.Password, command)
		if got, err := io.ReadAll(c); err != nil || !strings.Contains(string(got), reply) || !strings.HasSuffix(string(got), "last\r\n") {
			return fmt.Errorf("got %q, %v", got, err)
		}
		return nil
	})
}

// awaitWriteCheck asks as a DNS service does, without a token.
func (m *machine) awaitWriteCheck(want int) {
	client := &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: m.certPool(m.Dir.Path(home.CA))}}}
	defer client.CloseIdleConnections()
	testenv.Eventually(m.t, patience, fmt.Sprint("status ", want, " in ", m.Name), func(context.Context) error {
		resp, err := client.Get(m.State().APIURL() + "/writable/shop")
		if err != nil {
			return err
		}
		if resp.Body.Close(); resp.StatusCode != want {
			return fmt.Errorf("got %s", resp.Status)
		}
		return nil
	})
}
