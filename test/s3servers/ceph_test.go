//go:build stores

package s3servers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// cephConfig has one monitor, and one OSD in memory.
const cephConfig = `
[global]
fsid = 11111111-1111-1111-1111-111111111111
mon host = v2:{monitor}
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = {dir}
crash dir = {dir}
admin socket =
log file =
mon cluster log file = {dir}/cluster.log
mon data = {dir}/mon
mon data avail crit = 1
plugin dir = {lib}/ceph
erasure code dir = {lib}/ceph/erasure-code
osd class dir = {lib}/rados-classes
osd pool default size = 1
osd pool default pg num = 4
osd crush chooseleaf type = 0
[osd]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
osd data = {dir}/osd
osd objectstore = memstore
memstore device bytes = 2147483648
[client]
rgw data = {dir}
rgw frontends = beast endpoint=127.0.0.1:{port}
rgw thread pool size = 32
`

func startCeph(t *testing.T) stores.S3Access {
	port, access := newAccess(t)
	dir, root := t.TempDir(), filepath.Join(testenv.Root(t), ".tools/stores/ceph")
	libs, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu")
	if len(libs) == 0 {
		t.Fatal("Ceph is missing: run scripts/bootstrap stores on Debian 12")
	}
	lib, config := libs[0], filepath.Join(dir, "ceph.conf")
	values := strings.NewReplacer("{dir}", dir, "{lib}", lib, "{monitor}", testenv.FreeAddr(t), "{port}", fmt.Sprint(port))
	must(t, os.WriteFile(config, []byte(values.Replace(cephConfig)), 0o600))
	must(t, os.Mkdir(filepath.Join(dir, "osd"), 0o700))
	env := []string{
		"CEPH_CONF=" + config, "PYTHONPATH=" + root + "/usr/lib/python3/dist-packages",
		"LD_LIBRARY_PATH=" + strings.Join([]string{lib, lib + "/ceph", root + "/usr/lib", root + "/lib/" + filepath.Base(lib)}, ":"),
	}
	ceph := func(program string, args ...string) testenv.Command {
		return server(t, "ceph/usr/bin/"+program, env, args...)
	}
	const osd = "22222222-2222-2222-2222-222222222222"
	run(t, ceph("ceph-mon", "--id=a", "--mkfs"), 0)
	testenv.Start(t, ceph("ceph-mon", "--id=a", "-f"))
	run(t, ceph("ceph", "osd", "create", osd), 0)
	run(t, ceph("ceph-osd", "--id=0", "--mkfs", "--osd-uuid="+osd), 0)
	testenv.Start(t, ceph("ceph-osd", "--id=0", "-f"))
	run(t, ceph("radosgw-admin", "user", "create", "--uid=test", "--display-name=test", "--access-key="+access.AccessKey, "--secret-key="+access.SecretKey), 0)
	createBucket(t, testenv.Start(t, ceph("radosgw", "-f")), access)
	return access
}

// checkStore runs `redoubt store check`, which must fail exactly the named checks.
func checkStore(t *testing.T, access stores.S3Access, failures ...string) {
	t.Helper()
	out, code, err := testenv.Run(t.Context(), testenv.Command{
		Name: "check", Path: testenv.Redoubt(t), Env: access.Env(),
		Args: []string{"store", "check", "--store", storeURL, "--store-endpoint", access.Endpoint, "--store-path-style"},
	})
	must(t, err)
	t.Log("\n" + out)
	if len(failures) == 0 && code != 0 || len(failures) > 0 && (code != 3 || !strings.Contains(out, "it has failed "+strings.Join(failures, ", ")+"\n")) {
		t.Errorf("exit code %d, want the failures %q", code, failures)
	}
}

func TestCephIgnoresConditionsOnLargeUploads(t *testing.T) {
	access := startCeph(t)
	checkStore(t, access, "large-conditional-write", "large-race")
	recoverFromBucket(t, access)
	_, err := access.Client().PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{
		Bucket: aws.String(bucket), VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	})
	must(t, err)
	checkStore(t, access, "conditional-write", "race", "many-races", "large-conditional-write", "large-race")
}
