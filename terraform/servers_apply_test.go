package terraform_test

import (
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/awsstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// tokyo is a region without zone b.
const tokyo = `{
	"aws_caller_identity": {"account_id": "123456789012"},
	"aws_partition": {"partition": "aws"},
	"aws_region": {"region": "ap-northeast-1"},
	"aws_availability_zones": {"names": ["ap-northeast-1a", "ap-northeast-1c", "ap-northeast-1d"], "filter": []},
	"aws_ec2_instance_type_offerings": {"locations": ["ap-northeast-1d", "ap-northeast-1a", "ap-northeast-1c"], "filter": []},
	"aws_ssm_parameter": {"value": "ami-1"},
	"aws_default_tags": {"tags": {}},
	"aws_subnet": {"cidr_block": "10.1.0.0/24", "filter": []},
	"aws_vpc": {"cidr_block_associations": [{"cidr_block": "10.1.0.0/16", "state": "associated"}], "filter": []}
}`

const packageArgument = `package = { url = "s3://artifacts/redoubt_1.4.0_arm64.rpm", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }`

func newBenchInTokyo(t *testing.T) *bench {
	b := newBench(t)
	b.environment = append(b.environment, awsstub.AccountVariable+"=1", awsstub.DataVariable+"="+tokyo)
	return b
}

// show decodes the output of `terraform show -json`.
func (b *bench) show(t *testing.T, folder string, into any, args ...string) {
	t.Helper()
	command := exec.Command(b.terraform, append([]string{"show", "-json"}, args...)...)
	command.Dir, command.Env = filepath.Join(b.dir, folder), b.environment
	output, err := command.Output()
	if err == nil {
		err = json.Unmarshal(output, into)
	}
	if err != nil {
		t.Fatalf("terraform show: %v\n%s", err, output)
	}
}

func (b *bench) state(t *testing.T, folder string) applied {
	t.Helper()
	var state struct {
		Values struct {
			Root stateModule `json:"root_module"`
		}
	}
	b.show(t, folder, &state)
	return applied{}.add(state.Values.Root)
}

func (b *bench) wantRefusal(t *testing.T, folder, want string, args ...string) {
	t.Helper()
	output, err := b.run(folder, append([]string{"plan", "-no-color"}, args...)...)
	if err == nil || !strings.Contains(strings.Join(strings.Fields(output), " "), want) {
		t.Fatalf("terraform plan %q: %v, want %q in\n%s", args, err, want, output)
	}
}

// replacedIn returns the resources of aws-servers that have another ID afterwards, or are gone.
func replacedIn(before, after applied) (replaced []string) {
	for _, address := range slices.Sorted(maps.Keys(before)) {
		if before[address]["id"] != after[address]["id"] {
			replaced = append(replaced, strings.TrimPrefix(address, "module.redoubt.aws_"))
		}
	}
	return replaced
}

// lostVolumeCommands returns the arguments of the runbook's terraform commands.
func lostVolumeCommands(t *testing.T) (commands [][]string) {
	_, section, _ := strings.Cut(readFile(t, "../docs/operating/aws.md"), "\n## Replace a lost volume\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, m := range regexp.MustCompile(`(?m)^terraform (.*)`).FindAllStringSubmatch(section, -1) {
		args := strings.Fields(strings.ReplaceAll(m[1], "'", ""))
		if args[0] == "apply" {
			args = append(args, "-auto-approve", "-no-color")
		}
		commands = append(commands, args)
	}
	return commands
}

func userData(t *testing.T, instance map[string]any) string {
	t.Helper()
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(instance["user_data_base64"].(string))))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(unpacked)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestServersExampleInTokyo corrects the zones after an incomplete apply, and then loses a volume.
func TestServersExampleInTokyo(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	const folder, module = "examples/aws-servers", "module.redoubt."
	b := newBenchInTokyo(t)
	write(t, filepath.Join(b.dir, folder, "terraform.tfvars"), "region = \"ap-northeast-1\"\n"+packageArgument)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")

	b.wantRefusal(t, folder, `ap-northeast-1b does not offer r7g.xlarge. These zones do: ["ap-northeast-1a",`,
		`-var=availability_zones=["ap-northeast-1a", "ap-northeast-1b", "ap-northeast-1c"]`)

	// The first apply ends before it attaches the volumes. The second has the example's own zones.
	const swapped = `-var=availability_zones=["ap-northeast-1a", "ap-northeast-1d", "ap-northeast-1c"]`
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color", swapped, "-target="+module+"aws_instance.server")
	incomplete := b.state(t, folder)
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color")
	installed := b.state(t, folder)
	for name, zone := range map[string]string{"a": "ap-northeast-1a", "b": "ap-northeast-1c", "c": "ap-northeast-1d"} {
		server := `.server["` + name + `"]`
		if got := installed[module+"aws_ebs_volume"+server]["availability_zone"]; got != zone {
			t.Errorf("the volume of %s is in %v, want %s", name, got, zone)
		}
		subnet := installed[module+`module.network.aws_subnet.private["`+zone+`"]`]["id"]
		if installed[module+"aws_network_interface"+server]["subnet_id"] != subnet {
			t.Errorf("the interface of %s is not in %s", name, zone)
		}
	}
	if got, want := replacedIn(incomplete, installed), []string{
		`ebs_volume.server["b"]`, `ebs_volume.server["c"]`, `instance.server["b"]`, `instance.server["c"]`,
		`network_interface.server["b"]`, `network_interface.server["c"]`,
	}; !slices.Equal(got, want) {
		t.Errorf("the correction replaced %v, want %v", got, want)
	}
	b.wantRefusal(t, folder, "availability_zones cannot change once the servers exist", swapped)

	// Deleting the lost volume would need its snapshot.
	const volume = module + `aws_ebs_volume.server["c"]`
	for _, args := range lostVolumeCommands(t) {
		output, err := b.run(folder, args...)
		if err != nil || strings.Contains(output, volume+": Destroying") {
			t.Fatalf("terraform %q must succeed without deleting the volume: %v\n%s", args, err, output)
		}
	}
	repaired := b.state(t, folder)
	if got, want := replacedIn(installed, repaired), []string{
		`ebs_volume.server["c"]`, `instance.server["c"]`, `volume_attachment.server["c"]`,
	}; !slices.Equal(got, want) {
		t.Fatalf("the runbook replaced %v, want %v", got, want)
	}
	if !strings.Contains(userData(t, repaired[module+`aws_instance.server["c"]`]), "VOLUME_ID='"+repaired[volume]["id"].(string)+"'") {
		t.Error("the new instance waits for the lost volume")
	}
	if timeouts, _ := repaired[volume]["timeouts"].(map[string]any); timeouts["delete"] != "6h" {
		t.Errorf("the final snapshot has the timeouts %v", timeouts)
	}
}

// serversInOwnVPC has an existing_vpc whose IDs and ranges are unknown in the first plan.
const serversInOwnVPC = `
resource "aws_vpc" "own" {}

resource "aws_subnet" "own" {
  for_each = toset(["ap-northeast-1a", "ap-northeast-1c", "ap-northeast-1d"])
  vpc_id   = aws_vpc.own.id
}

module "redoubt" {
  source       = "../aws-servers"
  existing_vpc = { vpc_id = aws_vpc.own.id, subnet_ids = { for zone, subnet in aws_subnet.own : zone => subnet.id } }
  ` + packageArgument + `
}
`

// serversWithLateInputs passes each input through a resource, so that -replace makes it unknown in the plan.
const serversWithLateInputs = `
variable "first_zone" {
  default = "ap-northeast-1a"
}

resource "aws_subnet" "own" {
  for_each = toset([var.first_zone, "ap-northeast-1c", "ap-northeast-1d"])
  vpc_id   = "vpc-1"
}

resource "terraform_data" "late" {
  for_each = { vpc = "vpc-1", bucket = "shop", key = "arn:aws:kms:eu-west-1:123456789012:key/mrk-1", client = "sg-1" }
  input    = each.value
}

resource "terraform_data" "dependency" {}

module "redoubt" {
  source                 = "../aws-servers"
  existing_vpc           = { vpc_id = terraform_data.late["vpc"].output, subnet_ids = { for zone, subnet in aws_subnet.own : zone => subnet.id } }
  bucket_name            = terraform_data.late["bucket"].output
  replica_of             = { master_key_arn = terraform_data.late["key"].output }
  client_security_groups = { app = terraform_data.late["client"].output }
  depends_on             = [terraform_data.dependency]
  ` + packageArgument + `
}
`

const unknownFixedInput = "A fixed input is unknown until the apply"

// Terraform postpones a condition on an unknown value until the apply, when the servers are already destroyed.
func TestServersRefuseUnknownFixedInputs(t *testing.T) {
	t.Parallel()
	const folder = "probe"
	b := newBenchInTokyo(t)
	b.environment = append(b.environment, awsstub.DataVariable+"="+strings.Replace(tokyo, `["ap-northeast-1d",`, `["ap-northeast-1d", "ap-northeast-1e",`, 1))
	write(t, filepath.Join(b.dir, folder, "main.tf"), serversWithLateInputs)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color")

	// An input that is not fixed may be unknown.
	b.mustRun(t, folder, "plan", "-no-color", `-replace=terraform_data.late["client"]`)

	for _, change := range []string{
		"-var=first_zone=ap-northeast-1e", // sorts last, so all three servers would move
		`-replace=terraform_data.late["vpc"]`,
		`-replace=terraform_data.late["bucket"]`,
		`-replace=terraform_data.late["key"]`,
		"-replace=terraform_data.dependency", // postpones reading the account and the region
	} {
		b.wantRefusal(t, folder, unknownFixedInput, change)
	}

	// The first destroy stops at the bucket. The second must get as far without the guard's resources.
	for range 2 {
		output, err := b.run(folder, "destroy", "-auto-approve", "-no-color")
		if err == nil || !strings.Contains(output, "BucketNotEmpty") {
			t.Fatalf("terraform destroy: %v, want BucketNotEmpty in\n%s", err, output)
		}
	}
}

func TestUpgradeOfServersDestroysNothing(t *testing.T) {
	testenv.Extended(t) // a shallow clone lacks the earlier commit
	t.Parallel()
	const folder, earlier = "probe", "a8fce822"
	b := newBenchInTokyo(t)
	write(t, filepath.Join(b.dir, folder, "main.tf"), serversInOwnVPC)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "plan", "-no-color")

	for _, module := range []string{"aws", "aws-servers"} {
		if err := os.RemoveAll(filepath.Join(b.dir, module)); err != nil {
			t.Fatal(err)
		}
	}
	extract := exec.Command("bash", "-o", "pipefail", "-c", `git archive "$0:terraform" aws aws-servers | tar -x -C "$1"`, earlier, b.dir)
	extract.Dir = testenv.Root(t)
	if output, err := extract.CombinedOutput(); err != nil {
		t.Fatalf("extracting the earlier modules: %v\n%s", err, output)
	}
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color")

	b.copyTree(t)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.wantRefusal(t, folder, unknownFixedInput, `-replace=aws_subnet.own["ap-northeast-1a"]`)
	b.mustRun(t, folder, "plan", "-no-color", "-out=plan")
	var plan struct {
		Changes []struct {
			Address, Type string
			Change        struct {
				Actions       []string
				Before, After map[string]any
			}
		} `json:"resource_changes"`
	}
	b.show(t, folder, &plan, "plan")
	if len(plan.Changes) == 0 {
		t.Fatal("the plan lists no resource")
	}

	// The stub does not know which arguments force a replacement. The real provider updates these in place.
	inPlace := []string{"aws_vpc_endpoint.security_group_ids", "aws_ebs_volume.timeouts", "aws_iam_role_policy.policy"}
	for _, r := range plan.Changes {
		if slices.Contains(r.Change.Actions, "delete") {
			t.Errorf("the upgrade destroys %s", r.Address)
			continue
		}
		for name, value := range r.Change.Before {
			if !reflect.DeepEqual(value, r.Change.After[name]) && !slices.Contains(inPlace, r.Type+"."+name) {
				t.Errorf("the upgrade changes %s of %s", name, r.Address)
			}
		}
	}
}
