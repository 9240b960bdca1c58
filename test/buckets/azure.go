package buckets

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// AzureProof is the secret or the federated token of the application "app" in the tenant "tenant".
const AzureProof = "proof"

func (f *front) startAzure(t testenv.TB) (keys [2]string) {
	t.Helper()
	accounts := account
	var signers [2]cloudauth.Credential
	for i := range keys {
		key := base64.StdEncoding.EncodeToString(fmt.Append(nil, "test key ", i))
		signer, err := cloudauth.Azure(account, cloudauth.Given{Key: key})
		must(t, err)
		keys[i], signers[i], accounts = cloudauth.FormatAzureKey(account, key), signer, accounts+":"+key
	}
	f.start(t, func(port string) testenv.Command {
		return testenv.Command{
			Name: "azurite", Path: testenv.Tool(t, "node"), Dir: t.TempDir(), Env: []string{"AZURITE_ACCOUNTS=" + accounts},
			Args: []string{
				installed(t, "azurite/node_modules/.bin/azurite-blob"), "--blobHost", "127.0.0.1", "--blobPort", port,
				"--blobKeepAliveTimeout", "3600", "--inMemoryPersistence", "--disableTelemetry", "--silent",
			},
		}
	}, func(ctx context.Context) (*http.Request, error) {
		r, err := http.NewRequestWithContext(ctx, http.MethodPut, f.emulator+"/"+account+"/"+name+"?restype=container", nil)
		if err != nil {
			return nil, err
		}
		r.Header.Set("X-Ms-Version", "2025-01-05")
		return r, signers[0].Authorize(r)
	})
	f.HandleFunc("GET /metadata/identity/oauth2/token", func(w http.ResponseWriter, r *http.Request) {
		issue(w, r.Header.Get("Metadata") == "true" && r.FormValue("resource") == "https://storage.azure.com/" && r.FormValue("api-version") != "", machineToken, `"86399"`)
	})
	f.HandleFunc("POST /tenant/oauth2/v2.0/token", func(w http.ResponseWriter, r *http.Request) {
		proven := r.FormValue("client_id") == "app" && r.FormValue("client_secret")+r.FormValue("client_assertion") == AzureProof
		issue(w, proven && r.FormValue("scope") == "https://storage.azure.com/.default" && r.FormValue("grant_type") == "client_credentials", machineToken, "3599")
	})
	// Azurite checks the signatures. A token is replaced with one, and that of a revoked key is spoiled.
	f.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Content-Length") // an outgoing request has it only as a field
		given := r.Header.Get("Authorization")
		for i, signer := range signers {
			signer.Authorize(r)
			if signed := r.Header.Get("Authorization"); given == "Bearer "+machineToken {
				given = signed
			} else if given == signed && f.revoked[i].Load() {
				given += "revoked"
			}
		}
		r.Header.Set("Authorization", given)
		f.proxy.ServeHTTP(w, r)
	})
	return keys
}
