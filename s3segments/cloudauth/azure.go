package cloudauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

const azureResource = "https://storage.azure.com/"

// Azure returns the first of: the given key, the account's key in the environment, a service principal or workload
// identity, and the machine's managed identity.
func Azure(account string, given Given) (Credential, error) {
	inline := os.Getenv(AzureKeyVariable)
	switch {
	case given.Key != "":
		return newSharedKey(givenKey, account, given.Key)
	case given.File == "" && inline != "" && cmp.Or(os.Getenv(AzureAccountVariable), account) == account:
		return newSharedKey(AzureKeyVariable, account, inline)
	}
	if file := cmp.Or(given.File, os.Getenv(AzureFileVariable)); file != "" {
		text, err := textfile.Read(file)
		if err != nil {
			return nil, err
		}
		switch owner, key, err := ParseAzureKey(string(text)); {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", file, err)
		case owner == account:
			return newSharedKey(file, account, key)
		case given.File != "":
			return nil, fmt.Errorf("%s does not hold a key of the account %s", file, account)
		}
	}
	return azureIdentity(account)
}

func azureIdentity(account string) (Credential, error) {
	tenant, client := os.Getenv("AZURE_TENANT_ID"), os.Getenv("AZURE_CLIENT_ID")
	secret, assertionFile := os.Getenv("AZURE_CLIENT_SECRET"), os.Getenv("AZURE_FEDERATED_TOKEN_FILE")
	if secret == "" && assertionFile == "" {
		if os.Getenv("AZURE_CLIENT_CERTIFICATE_PATH") != "" {
			return nil, errors.New("AZURE_CLIENT_CERTIFICATE_PATH is not supported: use a secret or a federated token")
		}
		return managedIdentity(account, client), nil
	}
	if tenant == "" || client == "" {
		return nil, fmt.Errorf("the identity for the account %s needs AZURE_TENANT_ID and AZURE_CLIENT_ID", account)
	}
	authority := strings.TrimRight(cmp.Or(os.Getenv("AZURE_AUTHORITY_HOST"), "https://login.microsoftonline.com"), "/")
	return sharedBearer("the application "+client, func(ctx context.Context) (*oauth2.Token, error) {
		c := clientcredentials.Config{
			ClientID: client, ClientSecret: secret, Scopes: []string{azureResource + ".default"},
			TokenURL: authority + "/" + url.PathEscape(tenant) + "/oauth2/v2.0/token", AuthStyle: oauth2.AuthStyleInParams,
		}
		if secret == "" {
			assertion, err := os.ReadFile(assertionFile) // Kubernetes keeps replacing it
			if err != nil {
				return nil, err
			}
			c.EndpointParams = url.Values{
				"client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
				"client_assertion":      {strings.TrimSpace(string(assertion))},
			}
		}
		return c.Token(ctx)
	}, authority, tenant, secret, assertionFile), nil
}

// managedIdentity is the identity that client selects, or the machine's default.
func managedIdentity(account, client string) Credential {
	query := url.Values{"api-version": {"2018-02-01"}, "resource": {azureResource}}
	if client != "" {
		query.Set("client_id", client)
	}
	host := strings.TrimRight(cmp.Or(os.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST"), "http://"+metadataHost), "/")
	return machineIdentity("the machine's managed identity, because "+AzureKeyVariable+" is not set for the account "+account,
		host+"/metadata/identity/oauth2/token?"+query.Encode(), http.Header{"Metadata": {"true"}})
}
