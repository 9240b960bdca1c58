package home

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// variables are those through which processes reach one service.
type variables struct {
	id, secret string // of a key; Google's secret includes its ID
	file       string // names a file with a key, which processes reload
	fileName   string // of that file in a server's directory
	// credentials are used together or not at all. Any of them shows that a process has its own.
	credentials []string
	settings    []string
}

var serviceVariables = map[storeurl.Service]variables{
	storeurl.S3: {
		id: keyIDVariable, secret: secretVariable, file: fileVariable, fileName: credentialsFile,
		credentials: []string{keyIDVariable, secretVariable, sessionVariable, fileVariable, "AWS_PROFILE"},
		settings:    []string{"AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL_KMS", "AWS_EC2_METADATA_DISABLED"},
	},
	storeurl.Google: {
		secret: cloudauth.GoogleKeyVariable, file: cloudauth.GoogleFileVariable, fileName: googleKeyFile,
		credentials: []string{cloudauth.GoogleKeyVariable, cloudauth.GoogleFileVariable},
		settings:    []string{"GCE_METADATA_HOST"},
	},
	storeurl.Azure: {
		id: cloudauth.AzureAccountVariable, secret: cloudauth.AzureKeyVariable, file: cloudauth.AzureFileVariable, fileName: azureKeyFile,
		credentials: []string{cloudauth.AzureKeyVariable, cloudauth.AzureFileVariable, "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET", "AZURE_FEDERATED_TOKEN_FILE"},
		settings:    []string{"AZURE_TENANT_ID", "AZURE_AUTHORITY_HOST", "AZURE_POD_IDENTITY_AUTHORITY_HOST"},
	},
}

// UseEnv completes this process's environment with the variables in saved, and returns the variables to save: those of
// the store's service, and those of AWS, which may have the master key. Credentials from the two sources are never
// mixed, and temporary ones are not saved.
func (s Shared) UseEnv(saved map[string]string) map[string]string {
	aws := serviceVariables[storeurl.S3]
	keep := aws.use(saved)
	if keep[sessionVariable] != "" {
		for _, name := range aws.credentials {
			keep[name] = saved[name]
		}
	}
	if none := s.NoKey(); none.Service != "" {
		v := none.variables()
		maps.Copy(keep, v.use(saved))
		// The service and the other machines may be unable to read the file, so they receive the key itself.
		text, _ := os.ReadFile(keep[v.file])
		if key, err := s.ParseAccessKey(string(text)); err == nil {
			if delete(keep, v.file); keep[v.secret] == "" {
				key.saveIn(keep)
			}
		}
	}
	maps.DeleteFunc(keep, func(_, value string) bool { return value == "" })
	return keep
}

// SharesKeyWith reports whether a command may use the installation's key for another store: one on the same service,
// account and endpoint, for which the user has no credentials.
//
// S3 must have an explicit endpoint. Without one, the AWS configuration chooses where requests go, and the machine's
// role may have access that the key lacks.
func (s Shared) SharesKeyWith(store, endpoint string) bool {
	if !storeurl.SameAccount(s.Store, store) || strings.TrimRight(endpoint, "/") != strings.TrimRight(s.StoreEndpoint, "/") {
		return false
	}
	if none := s.NoKey(); none.Service != "" {
		return !slices.ContainsFunc(none.variables().credentials, isSet)
	}
	return endpoint != "" && !hasAWSCredentials()
}

// hasAWSCredentials reports whether the SDK may find credentials other than the instance's role.
func hasAWSCredentials() bool {
	exists := func(variable, standard string) bool {
		_, err := os.Stat(cmp.Or(os.Getenv(variable), standard))
		return err == nil
	}
	return exists(fileVariable, awsconfig.DefaultSharedCredentialsFilename()) || exists("AWS_CONFIG_FILE", awsconfig.DefaultSharedConfigFilename()) ||
		slices.ContainsFunc([]string{
			keyIDVariable, secretVariable, "AWS_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
		}, isSet)
}

func isSet(variable string) bool { return os.Getenv(variable) != "" }

// KeyVariables names the variables with which a user supplies a key for the store.
func (s Shared) KeyVariables() string {
	v := s.NoKey().variables()
	if v.id == "" {
		return v.file
	}
	return v.id + " and " + v.secret
}

// use sets saved variables, and returns the values in effect.
func (v variables) use(saved map[string]string) map[string]string {
	own := slices.ContainsFunc(v.credentials, isSet)
	values := map[string]string{}
	for _, name := range slices.Concat([]string{v.id}, v.credentials, v.settings) {
		missing := !own
		if slices.Contains(v.settings, name) {
			missing = os.Getenv(name) == ""
		}
		if missing && saved[name] != "" {
			_ = os.Setenv(name, saved[name]) // it was a valid variable before
		}
		values[name] = os.Getenv(name)
	}
	return values
}
