package etcdmember

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func TestConfirmationSparesOnePoll(t *testing.T) {
	dir := t.TempDir()
	file, urls := filepath.Join(dir, "members"), []string{"unix://" + dir + "/absent"}
	f, err := newFollower(clientv3.Config{Endpoints: urls, Logger: zap.NewNop()}, file, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer f.cli.Close()
	expect := func(when string, err error, want bool) {
		t.Helper()
		if got := f.confirmed(); err != nil || got != want {
			t.Fatalf("%s: confirmed is %v (%v)", when, got, err)
		}
	}
	backdate := func(second int64) error { return os.Chtimes(file, time.Time{}, time.Unix(second, 0)) }
	expect("at first", Write(file, urls), false)
	expect("without a successful poll", backdate(1), false)
	f.listed = true
	expect("after a confirmation", Confirm(file), true)
	expect("without another", nil, false)
	expect("by any clock", backdate(2), true)
	expect("with other members", Write(file, append(urls, urls[0]+"2")), false)
}
