package terraform_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/storeaccess"
	"github.com/redoubtdb/redoubt/test/iam"
)

// What the deployment of testdata/policies.tftest.hcl has.
const (
	storeARN    = "arn:aws:s3:::redoubt-123456789012-eu-central-1"
	machinesARN = storeARN + "-machines"
	auditARN    = storeARN + "-audit"
	pointARN    = "arn:aws:s3:eu-central-1:123456789012:accesspoint/redoubt-hosts"
	keysARN     = "arn:aws:kms:eu-central-1:123456789012:key/"
	mainKey     = keysARN + "11111111-2222-3333-4444-555555555555"
)

// applied is the attributes of a deployment's resources, by address.
type applied map[string]map[string]any

type stateModule struct {
	Resources []struct {
		Address string
		Values  map[string]any
	}
	Children []stateModule `json:"child_modules"`
}

func (a applied) add(m stateModule) applied {
	for _, r := range m.Resources {
		a[r.Address] = r.Values
	}
	for _, child := range m.Children {
		a.add(child)
	}
	return a
}

// applyStages returns what each run of testdata/policies.tftest.hcl leaves.
func applyStages(t *testing.T) map[string]applied {
	b := newBench(t)
	const file = "policies.tftest.hcl"
	write(t, filepath.Join(b.dir, "aws/policies", file), readFile(t, "testdata", file))

	// terraform test ends with a destroy, which the protected keys refuse.
	for _, path := range []string{"aws/main.tf", "aws/modules/storage/main.tf"} {
		write(t, filepath.Join(b.dir, path), strings.ReplaceAll(readFile(t, path), "prevent_destroy = true", "prevent_destroy = false"))
	}
	return b.testStages(t, "aws", "policies")
}

// testStages runs the tests in a directory of a module, and returns what each apply leaves.
func (b *bench) testStages(t *testing.T, module, directory string) map[string]applied {
	b.mustRun(t, module, "init", "-no-color", "-backend=false", "-test-directory="+directory)
	output, err := b.run(module, "test", "-json", "-verbose", "-test-directory="+directory)
	stages := map[string]applied{}
	for line := range strings.Lines(output) {
		var message struct {
			Level string `json:"@level"`
			Run   string `json:"@testrun"`
			State *struct {
				Root stateModule `json:"root_module"`
			} `json:"test_state"`
		}
		if json.Unmarshal([]byte(line), &message) != nil || message.Level == "error" {
			t.Log(line)
		} else if message.State != nil {
			stages[message.Run] = applied{}.add(message.State.Root)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return stages
}

// caller is instance i-1 in one of the machines' roles.
type caller struct {
	applied
	role, policy string
	point        string // the access point's policy
}

func (a applied) caller(module string) caller {
	return caller{
		applied: a, role: fmt.Sprint("arn:aws:iam::123456789012:role/", a[module+".aws_iam_role.this"]["name"]),
		policy: a[module+".aws_iam_role_policy.this"]["policy"].(string),
	}
}

type keys = map[string]string

// may decides a call by all the policies that it passes.
func (c caller) may(action, resource string, with ...keys) bool {
	r := iam.Request{Principal: c.role, Action: action, Resource: resource, Context: keys{"aws:userid": "AROA1:i-1", "aws:SecureTransport": "true", "s3:TlsVersion": "1.3"}}
	for _, k := range with {
		maps.Copy(r.Context, k)
	}
	policies := []string{c.policy}
	if resource == mainKey {
		policies = append(policies, c.applied[key]["policy"].(string))
	}
	if !strings.HasPrefix(action, "s3:") {
		return iam.Allowed(r, policies...)
	}
	for address, values := range c.applied {
		if strings.Contains(address, ".aws_s3_bucket_policy.") {
			policies = append(policies, values["policy"].(string))
		}
	}
	if c.point != "" {
		policies = append(policies, c.point)
	}
	return iam.Allowed(r, policies...) && iam.Allowed(r, c.applied["module.network.aws_vpc_endpoint.s3[0]"]["policy"].(string))
}

// byPoint decides a call by way of the access point, which both it and the bucket must allow.
// path is "" for the bucket itself.
func (c caller) byPoint(action, path string, with ...keys) bool {
	with = append(with, keys{"s3:DataAccessPointArn": pointARN})
	return c.may(action, strings.TrimSuffix(pointARN+"/object"+path, "/object"), with...) && c.may(action, storeARN+path, with...)
}

// What S3 tells policies of a PutObject or CompleteMultipartUpload with and without If-None-Match,
// and of a CreateMultipartUpload or UploadPart.
var (
	create    = keys{"s3:ObjectCreationOperation": "true", "s3:if-none-match": "*"}
	overwrite = keys{"s3:ObjectCreationOperation": "true"}
	part      = keys{"s3:ObjectCreationOperation": "false"}
)

const (
	get, put, list, remove = "s3:GetObject", "s3:PutObject", "s3:ListBucket", "s3:DeleteObject"
	ownObject, otherObject = "/redoubt/shop/shards/0000/segments/1.seg", "/redoubt/shop2/shards/0000/segments/1.seg"
)

func expect(t *testing.T, want bool, decisions map[string]bool) {
	t.Helper()
	for what, got := range decisions {
		if got != want {
			t.Errorf("%s: allowed is %v", what, got)
		}
	}
}

// TestPolicies evaluates the policies that the modules make, together with the control plane's.
func TestPolicies(t *testing.T) {
	t.Parallel()
	stages := applyStages(t)
	on := stages["on"]
	host, control, etcd := on.caller("module.hosts.module.launch"), on.caller("module.control.module.launch"), on.caller("module.etcd")
	early := stages["hosts"].caller("module.hosts.module.launch")
	point, err := storeaccess.ParsePoint(pointARN, host.role, "s3://bucket/redoubt")
	if err != nil {
		t.Fatal(err)
	}
	host.point = point.Policy(storeaccess.Placement{"i-1": {"shop"}, "i-2": {"shop", "shop2"}})
	early.point = host.point

	t.Run("objects", func(t *testing.T) { objects(t, host, control) })
	t.Run("keys", func(t *testing.T) { wrappedKeys(t, host, control, etcd) })
	t.Run("certificates", func(t *testing.T) { certificates(t, host, control, etcd) })
	t.Run("audit", func(t *testing.T) { auditEvents(t, host, control) })
	t.Run("mirrors", func(t *testing.T) { mirrors(t, host, control) })
	t.Run("multi-Region key", func(t *testing.T) { multiRegionKey(t, on, stages["multi_region"]) })
	t.Run("imports", func(t *testing.T) {
		const file = "arn:aws:s3:::exports/shop/0001.rdb"
		expect(t, true, map[string]bool{
			"control: read":        control.may(get, file),
			"control: S3 decrypts": control.may("kms:Decrypt", keysARN+"of-exports", keys{"kms:ViaService": "s3.eu-central-1.amazonaws.com"}),
		})
		expect(t, false, map[string]bool{
			"control: delete":            control.may(remove, file),
			"control: read other files":  control.may(get, file+".txt"),
			"control: decrypt by itself": control.may("kms:Decrypt", keysARN+"of-exports"),
			"host: read":                 host.may(get, file),
		})
	})
	t.Run("upgrade", func(t *testing.T) {
		expect(t, true, map[string]bool{
			"an old host writes":             early.may(put, storeARN+ownObject, create),
			"an old host uploads a part":     early.may(put, storeARN+ownObject, part),
			"an old host gets a certificate": early.issues(),
			"a new host writes":              early.byPoint(put, ownObject, create),
		})
		expect(t, false, map[string]bool{"an old host overwrites": early.may(put, storeARN+ownObject, overwrite)})
	})
}

func objects(t *testing.T, host, control caller) {
	unplaced, generous := host, host
	unplaced.point, generous.point = "", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"*","Resource":"`+pointARN+`*"}]}`
	expect(t, true, map[string]bool{
		"read":                host.byPoint(get, ownObject),
		"list":                host.byPoint(list, "", keys{"s3:prefix": "redoubt/shop/snapshots/"}),
		"create":              host.byPoint(put, ownObject, create),
		"upload a part":       host.byPoint(put, ownObject, part),
		"give an upload up":   host.byPoint("s3:AbortMultipartUpload", ownObject),
		"control: delete":     control.may(remove, storeARN+otherObject),
		"control: the policy": control.may("s3:PutAccessPointPolicy", pointARN),
	})
	expect(t, false, map[string]bool{
		"overwrite":                        host.byPoint(put, ownObject, overwrite),
		"delete":                           host.byPoint(remove, ownObject),
		"read another cluster's":           host.byPoint(get, otherObject),
		"create another cluster's":         host.byPoint(put, otherObject, create),
		"list beyond its folder":           host.byPoint(list, "", keys{"s3:prefix": "redoubt/shop"}),
		"list all":                         host.byPoint(list, ""),
		"read past the access point":       host.may(get, storeARN+otherObject),
		"list past the access point":       host.may(list, storeARN, keys{"s3:prefix": "redoubt/shop2/"}),
		"the policy":                       host.may("s3:PutAccessPointPolicy", pointARN),
		"read before there is a policy":    unplaced.byPoint(get, ownObject),
		"delete by a policy that lets all": generous.byPoint(remove, ownObject),
	})
}

func mirrors(t *testing.T, host, control caller) {
	const west, record = "arn:aws:s3:::west", "/redoubt/shop/pair/00000000000000000001.json"
	remote := func(c caller, action, resource string, with keys) bool { // not through this region's S3 endpoint
		return iam.Allowed(iam.Request{Principal: c.role, Action: action, Resource: resource, Context: with}, c.policy)
	}
	expect(t, true, map[string]bool{
		"control: copy":          remote(control, put, west+ownObject, create) && remote(control, list, west, keys{"s3:prefix": "redoubt/shop/"}),
		"control: S3 encrypts":   remote(control, "kms:GenerateDataKey", "arn:of-west", keys{"kms:ViaService": "s3.eu-west-1.amazonaws.com"}),
		"control: record a role": control.may(put, storeARN+record, create),
		"host: read the role":    host.byPoint(get, record),
		"host: see a promotion":  remote(host, get, west+record, nil) && remote(host, list, west, keys{"s3:prefix": "redoubt/shop/pair/"}),
	})
	expect(t, false, map[string]bool{
		"control: another prefix": remote(control, put, west+"/other/1", create),
		"host: read the mirror":   remote(host, get, west+ownObject, nil),
		"host: list the mirror":   remote(host, list, west, keys{"s3:prefix": "redoubt/shop/"}),
		"host: promote the other": remote(host, put, west+record, create),
		"host: record a role":     host.byPoint(put, record, create),
		"host: write a catalog":   host.byPoint(put, "/redoubt/shop/mirror/catalog/1", create),
	})
}

// multiRegionKey compares a deployment before and after it has got that key.
func multiRegionKey(t *testing.T, before, after applied) {
	if !reflect.DeepEqual(before[key], after[key]) || after["module.storage.aws_kms_key.multi_region[0]"]["multi_region"] != true {
		t.Errorf("the existing key has changed, or there is no new one: %v", after[key])
	}
	host, control := after.caller("module.hosts.module.launch"), after.caller("module.control.module.launch")
	wrappedKeys(t, host, control, after.caller("module.etcd"))
	const arn = keysARN + "mrk-1"
	state := keys{"kms:EncryptionContext:redoubt:cluster": "_control", "kms:EncryptionContext:redoubt:purpose": "authority"}
	expect(t, true, map[string]bool{
		"host: wrap a data key":   host.may("kms:Encrypt", arn, keys{"kms:EncryptionContext:redoubt:cluster": "shop"}),
		"control: save its state": control.may("kms:Encrypt", arn, state) && control.may(put, storeARN+"/redoubt/_control/state/1", create),
		"the bucket takes it":     control.may(put, storeARN+ownObject, create, keys{"s3:x-amz-server-side-encryption-aws-kms-key-id": arn}),
	})
	expect(t, false, map[string]bool{"host: open the state": host.may("kms:Decrypt", arn, state)})

	// The other region keeps a cluster's objects under its replica of this key, and the rest under its bucket's.
	viaS3 := keys{"kms:ViaService": "s3.eu-west-1.amazonaws.com"}
	for _, remote := range []string{"arn:of-west", strings.Replace(arn, "eu-central-1", "eu-west-1", 1)} {
		expect(t, true, map[string]bool{
			"control: read under " + remote:  control.may("kms:Decrypt", remote, viaS3),
			"control: write under " + remote: control.may("kms:GenerateDataKey", remote, viaS3),
			"host: read under " + remote:     host.may("kms:Decrypt", remote, viaS3),
		})
		expect(t, false, map[string]bool{"host: open the state with " + remote: host.may("kms:Decrypt", remote, state)})
	}
}

func wrappedKeys(t *testing.T, host, control, etcd caller) {
	data, viaS3 := keys{"kms:EncryptionContext:redoubt:cluster": "shop"}, keys{"kms:ViaService": "s3.eu-central-1.amazonaws.com"}
	for arn, want := range map[string]bool{mainKey: true, keysARN + "of-shop": true, keysARN + "own": true, keysARN + "unknown": false} {
		named := keys{"s3:x-amz-server-side-encryption": "aws:kms", "s3:x-amz-server-side-encryption-aws-kms-key-id": arn}
		expect(t, want, map[string]bool{
			"host: wrap with " + arn:         host.may("kms:Encrypt", arn, data),
			"host: unwrap with " + arn:       host.may("kms:Decrypt", arn, data),
			"host: a snapshot with " + arn:   host.may("kms:Decrypt", arn, viaS3),
			"control: unwrap with " + arn:    control.may("kms:Decrypt", arn, data),
			"control: S3 encrypts by " + arn: control.may("kms:GenerateDataKey", arn, viaS3),
			"the bucket takes " + arn:        control.may(put, storeARN+ownObject, create, named),
		})
	}
	authority, certificate := keys{"kms:EncryptionContext:redoubt:purpose": "authority"}, keys{"kms:EncryptionContext:redoubt:purpose": "certificate"}
	login := keys{"kms:EncryptionContext:redoubt:purpose": "import"}
	expect(t, true, map[string]bool{
		"control: wrap a login":      control.may("kms:Encrypt", mainKey, data, login),
		"control: unwrap a CA's key": control.may("kms:Decrypt", mainKey, data, authority),
		"control: wrap a node's key": control.may("kms:Encrypt", mainKey, data, certificate),
		"host: unwrap a node's key":  host.may("kms:Decrypt", mainKey, data, certificate),
	})
	expect(t, false, map[string]bool{
		"host: unwrap a login":      host.may("kms:Decrypt", mainKey, data, login),
		"host: unwrap a CA's key":   host.may("kms:Decrypt", mainKey, data, authority),
		"host: wrap a CA's key":     host.may("kms:Encrypt", mainKey, data, authority),
		"host: unwrap a disk's key": host.may("kms:Decrypt", mainKey),
		"etcd: unwrap a data key":   etcd.may("kms:Decrypt", mainKey, data),
	})
}

func (c caller) issues() bool {
	return c.may("acm-pca:IssueCertificate", "arn:ca", keys{"acm-pca:TemplateArn": "arn:aws:acm-pca:::template/EndEntityClientAuthCertificate/V1"})
}

func certificates(t *testing.T, host, control, etcd caller) {
	const issuer, request, answer = machinesARN + "/issuer.pem", machinesARN + "/requests/AROA1:i-1", machinesARN + "/certificates/AROA1:i-1"
	expect(t, true, map[string]bool{
		"etcd: make the issuer": etcd.may(put, issuer, create) && etcd.may(get, issuer),
		"host: ask":             host.may(put, request, overwrite) && host.may(get, answer),
		"host: etcd's CA":       host.may("acm-pca:GetCertificateAuthorityCertificate", "arn:ca"),
		"control: be asked":     control.may(list, machinesARN) && control.may(get, request) && control.may(remove, request),
		"control: answer":       control.may(get, issuer) && control.may(put, answer, overwrite),
	})
	expect(t, false, map[string]bool{
		"host: use the private CA": host.issues(),
		"host: read the issuer":    host.may(get, issuer),
		"host: make the issuer":    host.may(put, issuer, create),
		"host: ask as another":     host.may(put, request+"2", create),
		"etcd: replace the issuer": etcd.may(put, issuer, overwrite),
		"etcd: read the store":     etcd.may(get, storeARN+ownObject),
	})
}

func auditEvents(t *testing.T, host, control caller) {
	const ofNode, ofControl = auditARN + "/events/shop/1.jsonl", auditARN + "/events/_control/1.jsonl"
	expect(t, true, map[string]bool{"host: add": host.may(put, ofNode, create), "control: add": control.may(put, ofControl, create)})
	expect(t, false, map[string]bool{
		"host: add as the control plane": host.may(put, ofControl, create),
		"host: read":                     host.may(get, ofNode),
		"control: overwrite":             control.may(put, ofControl, overwrite),
		"control: delete":                control.may(remove, ofControl),
	})
	lock := fmt.Sprint(host.applied["module.audit[0].aws_s3_bucket_object_lock_configuration.this"]["rule"])
	if !strings.Contains(lock, "days:400 mode:COMPLIANCE") || host.applied["module.audit[0].module.bucket.aws_s3_bucket.this"]["object_lock_enabled"] != true {
		t.Errorf("events are locked by %s", lock)
	}
}
