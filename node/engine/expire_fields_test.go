package engine_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// restoreDue makes a hash of n fields that have long expired, and others that never do.
func restoreDue(t *testing.T, c *engine.Session, key string, n int, others ...string) {
	t.Helper()
	db := keyspace.New(keyspace.Config{}).NewDB()
	h, _ := db.HashForWrite([]byte(key))
	for i := range n {
		h.SetWithExpiry(fmt.Appendf(nil, "%020d", i), nil, 1)
	}
	for _, name := range others {
		h.Set([]byte(name), nil)
	}
	ref, _ := db.Lookup([]byte(key))
	dump, err := rdb.AppendDump(nil, ref, 0)
	if err != nil {
		t.Fatal(err)
	}
	if reply, err := c.Do(t.Context(), "RESTORE", key, "0", string(dump)); err != nil || reply[0] != '+' {
		t.Fatalf("%s, %v", reply, err)
	}
}

func TestFieldsExpireInSmallUnits(t *testing.T) {
	const fields = 30_000
	e, log, c := primary()
	restoreDue(t, c, "h", fields, "stays")
	expect(t, c, "HLEN h", ":1", "HRANDFIELD h", "$5 stays", "SELECT 3", "+OK")
	restoreDue(t, c, "all", 1000)
	var expiry sync.WaitGroup
	expiry.Go(func() { e.ExpireLoop(t.Context()) })
	t.Cleanup(expiry.Wait)
	testenv.Eventually(t, testenv.Patience, "all fields are deleted", func(context.Context) error {
		if v := e.Publish(); v.ExpiredFields != fields+1000 || v.Expired != 0 || len(v.DBs) != 1 || v.DBs[0].ExpiringHashes != 0 {
			return fmt.Errorf("%d fields and %d keys have expired; %+v", v.ExpiredFields, v.Expired, v.DBs)
		}
		return nil
	})
	expect(t, c, "DBSIZE", ":0") // which waits for the log
	logged := 0
	for _, unit := range log.Units(0) {
		if strings.HasPrefix(unit, "RESTORE") {
			continue
		}
		n := strings.Count(unit, " 0000")
		if logged += n; n > fields/2 {
			t.Errorf("one unit deletes %d fields", n)
		}
	}
	if logged != fields {
		t.Errorf("the log deletes %d fields of %d", logged, fields)
	}
}

func TestWatchSeesFieldsExpire(t *testing.T) {
	_, _, c := primary()
	restoreDue(t, c, "gone", 1)
	restoreDue(t, c, "part", 1, "stays")
	expect(t, c, "WATCH gone part", "+OK", "EXISTS gone", ":0", "MULTI", "+OK", "EXEC", "*0")
	var at int64
	for ttl := int64(10); time.Now().UnixMilli() >= at; ttl *= 2 { // until it is watched in time
		at = time.Now().UnixMilli() + ttl
		expect(t, c, "UNWATCH", "+OK", "HSETEX part PXAT "+strconv.FormatInt(at, 10)+" FIELDS 1 f v", ":1", "WATCH part", "+OK")
	}
	testenv.Eventually(t, testenv.Patience, "the field's time is over", func(context.Context) error {
		if left := at - time.Now().UnixMilli(); left >= 0 {
			return fmt.Errorf("%d ms are left", left)
		}
		return nil
	})
	expect(t, c, "MULTI", "+OK", "EXEC", "*-1")
}
