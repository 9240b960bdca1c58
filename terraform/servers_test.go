package terraform_test

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func statements(t *testing.T, policy string) []any {
	t.Helper()
	var parsed struct{ Statement []any }
	if err := json.Unmarshal([]byte(policy), &parsed); err != nil {
		t.Fatal(err)
	}
	return parsed.Statement
}

// TestServersModule runs the tests of aws-servers, and evaluates its policies.
func TestServersModule(t *testing.T) {
	t.Parallel()
	created := newBench(t).testStages(t, "aws-servers", "tests")["creates"]
	server := caller{applied: created, policy: created["aws_iam_role_policy.this"]["policy"].(string)}

	// test/servers runs an installation under the manual's policy.
	manual := regexp.MustCompile("{\"Version\": \"2012-10-17\"[^`]*").FindString(readFile(t, "../docs/operating/install.md"))
	manual = strings.NewReplacer("arn:aws:s3:::bucket", storeARN, "prod/", "redoubt/", "KEY_ARN", keysARN+"mrk-1").Replace(manual)
	for _, want := range statements(t, manual) {
		if !slices.ContainsFunc(statements(t, server.policy), func(s any) bool { return reflect.DeepEqual(s, want) }) {
			t.Errorf("the role lacks the manual's statement %v", want)
		}
	}

	const parameters, rpm = "arn:aws:ssm:eu-central-1:123456789012:parameter/redoubt/redoubt/", "arn:aws:s3:::artifacts/redoubt_1.4.0_arm64.rpm"
	via := func(service string) keys { return keys{"kms:ViaService": service + ".eu-central-1.amazonaws.com"} }
	expect(t, true, map[string]bool{
		"overwrite":            server.may(put, storeARN+ownObject, overwrite),
		"read lifecycle rules": server.may("s3:GetLifecycleConfiguration", storeARN),
		"write a mirror":       server.may(put, "arn:aws:s3:::mirror/copy/1", create),
		"import files":         server.may(get, "arn:aws:s3:::exports/shop/dump.rdb") && server.may(get, "arn:aws:s3:::exports/dump.rdb.gz"),
		"S3 encrypts":          server.may("kms:GenerateDataKey", mainKey, via("s3")) && server.may("kms:Decrypt", mainKey, via("s3")),
		"SSM encrypts":         server.may("kms:Encrypt", mainKey, via("ssm")) && server.may("kms:Decrypt", mainKey, via("ssm")),
		"fetch the package":    server.may("ssm:GetParameter", parameters+"package") && server.may(get, rpm),
		"invite and join":      server.may("ssm:PutParameter", parameters+"join") && server.may("ssm:GetParameter", parameters+"join"),
		"publish the login":    server.may("ssm:PutParameter", parameters+"api-token") && server.may("ssm:PutParameter", parameters+"api-ca"),
	})
	expect(t, false, map[string]bool{
		"another prefix":      server.may(put, storeARN+"/other/1", create),
		"import another file": server.may(get, "arn:aws:s3:::exports/notes.txt") || server.may(get, "arn:aws:s3:::exports-2/dump.rdb"),
		"write an import":     server.may(put, "arn:aws:s3:::exports/dump.rdb", create),
		"change the package":  server.may("ssm:PutParameter", parameters+"package") || server.may(put, rpm, overwrite),
		"unwrap a disk's key": server.may("kms:Decrypt", mainKey),
	})
}
