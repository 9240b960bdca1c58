package terraform_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const admitScript = "aws/modules/control/files/admit.sh"

// machine is one of a deployment with isolation, as its scripts see it.
type machine struct {
	tls, issuer string
	env         []string
}

func (f *fakeAWS) machine(t *testing.T, env ...string) machine {
	m := machine{tls: filepath.Join(t.TempDir(), "tls"), issuer: filepath.Join(t.TempDir(), "issuer")}
	m.env = slices.Concat(f.certificateEnvironment(m.tls, 7, ""), []string{"MACHINES_BUCKET=machines", "POLL_INTERVAL=0.1", "ISSUER_DIRECTORY=" + m.issuer}, env)
	return m
}

// background runs one of the scripts that wait for other machines, and tells how it ended.
func (m machine) background(t *testing.T, script string) <-chan error {
	path, err := filepath.Abs(machineFiles + script)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		output, code, err := testenv.Run(ctx, testenv.Command{Name: script, Path: path, Env: m.env})
		if err != nil || code != 0 {
			err = fmt.Errorf("%s: exit code %d, %v\n%s", script, code, err, output)
		}
		ended <- err
	})
	return ended
}

// bootTogether gives machines that start at the same time their certificates and the issuer.
func bootTogether(t *testing.T, machines ...machine) {
	for _, script := range []string{"certificate.sh", "issuer.sh"} {
		var all []<-chan error
		for _, m := range machines {
			all = append(all, m.background(t, script))
		}
		for _, ended := range all {
			if err := <-ended; err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, m := range machines {
		if readFile(t, m.issuer, "cert.pem") != readFile(t, machines[0].issuer, "cert.pem") {
			t.Fatal("the machines have different issuers")
		}
	}
}

// certify has a host ask and the control plane answer.
func certify(t *testing.T, host, control machine) *x509.Certificate {
	for ended := host.background(t, "certificate.sh"); ; {
		said := run(t, control.env, admitScript)
		select {
		case err := <-ended:
			if err != nil {
				t.Fatalf("%v\nThe control plane says: %s", err, said)
			}
			issued, err := tls.X509KeyPair([]byte(readFile(t, host.tls, "current/cert.pem")), []byte(readFile(t, host.tls, "current/key.pem")))
			if err != nil {
				t.Fatal(err)
			}
			return issued.Leaf
		default:
		}
	}
}

// TestAHostIsItsInstance runs the machines' scripts with a real etcd and control plane: whatever
// name a host asks for, etcd knows it as its instance.
func TestAHostIsItsInstance(t *testing.T) {
	t.Parallel()
	aws := newFakeAWS(t)
	member := aws.machine(t, "MEMBER=etcd-0", "CERTIFICATE_COMMON_NAME=root")
	control := aws.machine(t, "CERTIFICATE_COMMON_NAME=redoubt-control", "HOST_CERTIFICATE_DAYS=30")
	bootTogether(t, control, member, aws.machine(t, "MEMBER=etcd-1"))
	etcd := &members{aws: &fakeAWS{dir: aws.dir, path: aws.path, env: member.env}, tls: member.tls}
	etcd.add(t)
	etcd.add(t)
	etcd.start(t, 0)
	etcd.start(t, 1)
	etcd.ids(t, 0)

	program, files := testenv.Redoubt(t), control.tls+"/current/"
	flags := []string{"--etcd=" + etcd.clients[0], "--etcd-ca=" + files + "ca.pem", "--etcd-cert=" + files + "cert.pem", "--etcd-key=" + files + "key.pem"}
	bin := t.TempDir()
	if err := os.Symlink(program, filepath.Join(bin, "redoubt")); err != nil {
		t.Fatal(err)
	}
	control.env = append(control.env, "PATH="+bin+":"+aws.path, "ETCD_FLAGS="+strings.Join(flags, " "),
		"REDOUBT_ETCD_AUTH=true", "REDOUBT_ETCD_ISSUER_CERT="+control.issuer+"/cert.pem", "REDOUBT_ETCD_ISSUER_KEY="+control.issuer+"/key.pem",
		"AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true")
	testenv.Start(t, testenv.Command{Name: "control", Path: program, Env: control.env, Args: append([]string{
		"control", "--listen=127.0.0.1:0", "--dir=" + t.TempDir(), "--store=s3://unused", "--store-path-style", "--store-endpoint=http://" + testenv.FreeAddr(t),
	}, flags...)})

	write(t, filepath.Join(aws.dir, "machines/requests/AROA1:i-0"), "no request, and before the others")
	host := aws.machine(t, "CERTIFICATE_ROLE_ID=AROA1", "CERTIFICATE_COMMON_NAME=root", "CERTIFICATE_NAMES=etcd-0.test")
	first := certify(t, host, control)
	if first.Subject.CommonName != "redoubt-host:i-1" || first.IsCA || len(first.DNSNames) > 0 || !slices.Equal(first.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}) {
		t.Fatalf("the certificate is for %v, %v, %v", first.Subject, first.DNSNames, first.ExtKeyUsage)
	}
	host.env = append(host.env, "CERTIFICATE_DAYS=90") // so that one of 30 is past its half
	if certify(t, host, control).Equal(first) {
		t.Error("an old certificate was kept")
	}

	client := (&members{tls: host.tls, clients: etcd.clients}).client(t, 0)
	testenv.Eventually(t, patience, "the host reads its own assignments, and can neither change them nor read others'", func(ctx context.Context) error {
		_, own := client.Get(ctx, "/redoubt-control/assigned/i-1/n")
		_, other := client.Get(ctx, "/redoubt-control/assigned/i-2/n")
		_, change := client.Delete(ctx, "/redoubt-control/assigned/i-1/n")
		if own != nil || !errors.Is(other, rpctypes.ErrPermissionDenied) || !errors.Is(change, rpctypes.ErrPermissionDenied) {
			return fmt.Errorf("%v; %v; %v", own, other, change)
		}
		return nil
	})
	// What a member does when it joins anew.
	if _, err := etcd.client(t, 0).MemberUpdate(t.Context(), etcd.ids(t, 0)["etcd-0"], etcd.peers[:1]); err != nil {
		t.Errorf("a member changes the cluster: %v", err)
	}
}

// The program ignores a variable that names no flag, and so would a misspelt protection.
func TestSettingsAreFlags(t *testing.T) {
	t.Parallel()
	testenv.NeedsPrograms(t)
	control, agent := run(t, nil, testenv.Redoubt(t), "control", "--help"), run(t, nil, testenv.Redoubt(t), "agent", "--help")
	files, err := filepath.Glob("aws/modules/*/*.tf")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		for _, m := range regexp.MustCompile(`REDOUBT_(\w+)`).FindAllStringSubmatch(readFile(t, file), -1) {
			flag := regexp.MustCompile("   --" + strings.ToLower(strings.ReplaceAll(m[1], "_", "-")) + `[ \[]`)
			onlyHosts := m[1] == "PEER_STORE"
			ofHosts := onlyHosts || m[1] == "ENCRYPTION_KEY" || m[1] == "AUDIT_STORE"
			if !onlyHosts && !flag.MatchString(control) || ofHosts && !flag.MatchString(agent) {
				t.Errorf("%s sets %s, which is no flag", file, m[0])
			}
		}
	}
}
