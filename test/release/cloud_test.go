package release

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const parameterPath = "/redoubt/redoubt"

// cloud is an installation on what terraform/aws-servers creates. Volumes are loop devices, and the metadata service,
// KMS and the aws command are stand-ins. The hosts have no route to any real one.
type cloud struct {
	*installation
	env     []string          // of an instance
	key     string            // in KMS
	volumes map[string]string // by server
}

func newCloud(t *testing.T) *cloud {
	kms := kmsstub.Start(t)
	c := &cloud{installation: newSite(t, "db.redoubt.internal"), key: kms.NewMultiRegionKey("us-east-1")[0], volumes: map[string]string{}}
	c.env = []string{
		"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + serveOnBridge(t, http.HandlerFunc(c.serveMetadata)),
		"AWS_ENDPOINT_URL_KMS=" + serveOnBridge(t, proxyTo(t, kms.URL)), "AWS_ENDPOINT_URL_S3=" + c.s3Endpoint, "FAKE_AWS=/root/aws",
	}
	c.app.env = c.env
	installAWS(t, c.app.serverHost)
	write(t, c.parameter("join"), "none")
	return c
}

// serveMetadata hands out the role's credentials, and requires a session token as the module's instances do.
func (c *cloud) serveMetadata(w http.ResponseWriter, r *http.Request) {
	const roles = "/latest/meta-data/iam/security-credentials/"
	switch {
	case r.Method == http.MethodPut && r.URL.Path == "/latest/api/token":
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, "session")
	case r.Header.Get("X-Aws-Ec2-Metadata-Token") != "session":
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path == roles:
		fmt.Fprint(w, "servers")
	case r.URL.Path == roles+"servers":
		fmt.Fprintf(w, `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": %q, "Expiration": %q}`,
			c.s3.AccessKey, c.s3.SecretKey, time.Now().Add(time.Hour).Format(time.RFC3339))
	default:
		http.NotFound(w, r)
	}
}

func terraformPath(t *testing.T, name string) string {
	return filepath.Join(testenv.Root(t), "terraform", name)
}

func installAWS(t *testing.T, h *serverHost) {
	run(t, "install", terraformPath(t, "testdata/aws"), h.path("/usr/bin/aws"))
}

// parameter returns the file that holds an SSM parameter.
func (c *cloud) parameter(name string) string {
	return filepath.Join(c.home, "aws/parameters", parameterPath, name)
}

// setPackage is an apply with another package.
func (c *cloud) setPackage(t *testing.T, version string) {
	file := release{filepath.Join(c.home, version), version}.file("redoubt", runtime.GOARCH+".rpm")
	run(t, "ln", "-sfn", "../"+version, c.home+"/aws/artifacts")
	write(t, c.parameter("package"), fmt.Sprintf("s3://artifacts/%s %x", filepath.Base(file), sha256.Sum256([]byte(read(t, file)))))
}

func (c *cloud) newVolume(t *testing.T, server string) {
	image := filepath.Join(c.t.TempDir(), "volume")
	run(t, "truncate", "--size=20G", image)
	device := strings.TrimSpace(run(t, "losetup", "--find", "--show", image))
	// While it is open, the kernel postpones the detachment. So the device is freed however the test ends.
	held, err := os.Open(device)
	check(t, err)
	c.t.Cleanup(func() { held.Close() })
	run(t, "losetup", "--detach", device)
	c.volumes[server] = device
}

// launch boots a new instance with a server's volume, and runs its user data.
func (c *cloud) launch(t *testing.T, name, address string) *serverHost {
	h := c.bootHost(t, &serverHost{name: name, address: address, env: c.env, flags: []string{
		"--bind=" + c.volumes[name] + ":/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol0" + name, "--property=DeviceAllow=" + c.volumes[name],
	}})
	installAWS(t, h)
	run(t, h.shell("apt-get -qq install --no-download --no-install-recommends -o Dpkg::Options::=--force-unsafe-io rpm")...)
	// It does not know what Debian has installed.
	check(t, os.WriteFile(h.path("/usr/sbin/rpm"), []byte("#!/bin/sh\nexec /usr/bin/rpm --nodeps --force-debian \"$@\"\n"), 0o755))
	check(t, os.WriteFile(h.path("/user-data"), []byte(c.userData(t, h)), 0o700))
	h.enter(t, "/user-data")
	return h
}

func (c *cloud) userData(t *testing.T, h *serverHost) string {
	module, err := json.Marshal(map[string]map[string]string{
		"server": {"name": h.name, "zone": "us-east-1" + h.name, "address": h.address, "volume_id": "vol-0" + h.name},
		"installation": {
			"region": c.s3.Region, "store": c.s3.URL("prod"), "endpoint_address": c.endpoint,
			"master_key_arn": c.key, "parameters": parameterPath, "parameter_key_arn": c.key,
		},
	})
	check(t, err)
	dir := t.TempDir()
	write(t, dir+"/inputs.json", string(module))
	terraform := []string{
		"env", "CHECKPOINT_DISABLE=1", "TF_CLI_CONFIG_FILE=" + os.DevNull, "TF_DATA_DIR=" + dir,
		testenv.Tool(t, "terraform"), "-chdir=" + terraformPath(t, "aws-servers/modules/boot"),
	}
	run(t, append(terraform, "apply", "-auto-approve", "-state="+dir+"/state", "-var-file="+dir+"/inputs.json")...)
	var state struct {
		Outputs map[string]struct{ Value string }
	}
	check(t, json.Unmarshal([]byte(read(t, dir+"/state")), &state))
	return state.Outputs["user_data"].Value
}

// relaunch gives the i-th server, whose instance has gone, a new one.
func (c *cloud) relaunch(t *testing.T, i int) *serverHost {
	c.hosts[i] = c.launch(t, c.hosts[i].name, c.hosts[i].address)
	c.setHosts(t, c.hosts...)
	return c.hosts[i]
}

func (h *serverHost) shutDown(t *testing.T) {
	h.enter(t, "systemctl poweroff")
	h.process.Wait(patience)
}

// awaitBootLog waits for a message of the boot script, whose log also goes to the console and must have no token.
func (h *serverHost) awaitBootLog(t *testing.T, want string) {
	t.Helper()
	log := await(t, want, h.shell("sleep 1; journalctl --output cat --unit redoubt-boot")...)
	if t.Logf("%s has logged:\n%s", h.name, log); strings.Contains(log, "rdj_") {
		t.Error("that log has a join token")
	}
}

func (h *serverHost) awaitSetUp(t *testing.T) {
	t.Helper()
	h.awaitBootLog(t, "server "+h.name+" is set up")
}
