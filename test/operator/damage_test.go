package operator

import (
	"os"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A check that cannot fail would pass every campaign.
func TestChecksFindDamage(t *testing.T) {
	testenv.Exhaustive(t)
	if !isolate(t) {
		return
	}
	w := newWorld(t, *programFlag, 1)
	defer w.Close()
	attempt := func(act func(*world)) error {
		return w.Catch(func() error {
			act(w)
			w.check()
			return nil
		})
	}
	if err := attempt((*world).setUp); err != nil {
		t.Fatalf("without damage: %v\nlogs and disks: %s", err, w.dir)
	}

	// Nothing is repaired, so each damage belongs to a check that runs before those of the earlier ones.
	for _, c := range []struct {
		damage func(*world)
		want   check
	}{
		{changeDuringARefusal, refusalCheck},
		{removeBackupFiles, backupsCheck},
		{func(w *world) { w.send(w.east, "shop", "FLUSHALL") }, writesCheck},
		{startServerThatExits, healthCheck},
	} {
		err := attempt(c.damage)
		if err == nil || w.violated != c.want {
			t.Fatalf("want a violation of %q, got: %v\nlogs and disks: %s", c.want, err, w.dir)
		}
		t.Logf("as expected: %v", err)
	}
	w.removeLogs()
}

func changeDuringARefusal(w *world) {
	const line = "cluster show missing"
	m := w.east.reachable()
	w.checkRefusal(m, line, func() result {
		w.plainly(m, "acl create stray")
		return w.execute(m, line, patience, syscall.SIGINT)
	})
}

func removeBackupFiles(w *world) {
	for name := range w.backups {
		w.must(os.RemoveAll(w.east.s3.ObjectPath("prod/shop/snapshots/" + name)))
		w.must(os.RemoveAll(w.west.s3.ObjectPath("prod/shop/snapshots/" + name)))
	}
}

func startServerThatExits(w *world) {
	m := w.east.machines[0]
	w.powerOff(m)
	w.start(m, "--no-such-flag")
}
