//go:build stores

package s3servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	bucket  = "redoubt"
	timeout = 3 * time.Minute
)

// newAccess returns a free address, and credentials in the format that Garage requires.
func newAccess(t *testing.T) (port int, access stores.S3Access) {
	port = testenv.FreePort(t)
	return port, stores.S3Access{
		Endpoint: fmt.Sprint("http://127.0.0.1:", port), Region: "us-east-1",
		AccessKey: "GK" + strings.Repeat("1", 24), SecretKey: strings.Repeat("2", 64),
	}
}

// server is a command of a program that `scripts/bootstrap stores` has installed.
func server(t *testing.T, program string, env []string, args ...string) testenv.Command {
	testenv.RequireOffline(t)
	return testenv.Command{
		Name: filepath.Base(program), Path: filepath.Join(testenv.Root(t), ".tools/stores", program),
		Args: args, Env: append(env, "HOME="+t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"),
	}
}

// createBucket returns once the server stores objects.
func createBucket(t *testing.T, p *testenv.Process, access stores.S3Access) {
	t.Helper()
	client := access.Client()
	must(t, p.Ready(timeout, func(ctx context.Context) error {
		_, createErr := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String(bucket)}) // an earlier attempt may have created it
		if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("ready"), Body: strings.NewReader("ready")}); err != nil {
			return fmt.Errorf("%w (create bucket: %v)", err, createErr)
		}
		return nil
	}))
}

func startMinIO(t *testing.T) stores.S3Access { return startMinIOIn(t, t.TempDir()) }

func startMinIOIn(t *testing.T, dir string) stores.S3Access {
	port, access := newAccess(t)
	env := []string{
		"MINIO_ROOT_USER=" + access.AccessKey, "MINIO_ROOT_PASSWORD=" + access.SecretKey,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
	}
	createBucket(t, testenv.Start(t, server(t, "minio/bin/minio", env, "server", fmt.Sprint("--address=127.0.0.1:", port), dir)), access)
	return access
}

func startSeaweedFS(t *testing.T) stores.S3Access {
	port, access := newAccess(t)
	args := []string{
		"server", "-dir=" + t.TempDir(), "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB=256", "-volume.max=32", "-s3", fmt.Sprint("-s3.port=", port), "-s3.port.iceberg=0",
	}
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		args = append(args, fmt.Sprintf("-%s=%d", flag, testenv.FreePort(t)))
	}
	createBucket(t, testenv.Start(t, server(t, "seaweedfs/bin/weed", access.Env(), args...)), access)
	return access
}

const garageConfig = `
metadata_dir = %q
data_dir = %q
replication_factor = 1
rpc_bind_addr = %q
rpc_public_addr = %[3]q
rpc_secret = %q
[s3_api]
s3_region = %q
api_bind_addr = "127.0.0.1:%d"
`

func startGarage(t *testing.T) stores.S3Access {
	port, access := newAccess(t)
	config := filepath.Join(t.TempDir(), "garage.toml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, garageConfig, t.TempDir(), t.TempDir(), testenv.FreeAddr(t), access.SecretKey, access.Region, port), 0o600))
	garage := func(args ...string) testenv.Command {
		return server(t, "garage/bin/garage", []string{"GARAGE_CONFIG_FILE=" + config, "RUST_LOG=error"}, args...)
	}
	p, status := testenv.Start(t, garage("server")), garage("status")
	must(t, p.Ready(timeout, func(ctx context.Context) error {
		if output, code, err := testenv.Run(ctx, status); code != 0 {
			return fmt.Errorf("garage status: %v\n%s", err, output)
		}
		return nil
	}))
	id, _, _ := strings.Cut(run(t, garage("node", "id", "--quiet"), 0), "@")
	run(t, garage("layout", "assign", "--zone=a", "--capacity=1G", id), 0)
	run(t, garage("layout", "apply", "--version=1"), 0)
	run(t, garage("key", "import", "--yes", access.AccessKey, access.SecretKey), 0)
	run(t, garage("key", "allow", "--create-bucket", access.AccessKey), 0)
	createBucket(t, p, access)
	return access
}

// run returns the output of a command, which must exit with the given code.
func run(t *testing.T, c testenv.Command, want int) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	output, code, err := testenv.Run(ctx, c)
	if err != nil || code != want {
		t.Fatalf("%s %q: exit code %d, want %d: %v\n%s", c.Name, c.Args, code, want, err, output)
	}
	return output
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
