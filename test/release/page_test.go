package release

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func installPage(t *testing.T) string {
	return read(t, filepath.Join(testenv.Root(t), "docs", "operating", "install.md"))
}

// terraformSettings returns the page's .terraformrc for a release in dir.
func terraformSettings(t *testing.T, dir string) string {
	_, settings, _ := strings.Cut(installPage(t), "```hcl\n")
	settings, _, found := strings.Cut(settings, "```")
	if !found {
		t.Fatal("the page shows no settings for Terraform")
	}
	return strings.Replace(settings, "/opt/redoubt/dist", dir, 1)
}

// testedSections are the headings that TestThreeHosts follows.
var testedSections []string

func tested(heading string) string {
	testedSections = append(testedSections, heading)
	return heading
}

var (
	readmeSection      = tested("Run it in production")
	installSection     = tested("Install on three machines")
	terraformSection   = tested("Use Terraform")
	replaceSection     = tested("Replace a machine")
	addressSection     = tested("Change an address")
	patchSection       = tested("Patch and reboot")
	renewSection       = tested("Renew certificates")
	rebuildSection     = tested("Rebuild on new machines")
	healthSection      = tested("Health")
	failoverSection    = tested("Fail over")
	parametersSection  = tested("Change a cluster's parameters")
	restartSection     = tested("Restart a cluster")
	revokeSection      = tested("Revoke a join token")
	accessKeysSection  = tested("Replace the bucket's access keys")
	authoritiesSection = tested("CAs and tokens")
	masterKeySection   = tested("Master key")
	undoSection        = tested("Undo a mistake in the running cluster")
	drillSection       = tested("Restore into a new cluster")
	snapshotsSection   = tested("Snapshots")
	quorumSection      = tested("etcd has lost its quorum")
	shardedSection     = tested("Recover a sharded cluster")
	splitSection       = tested("Two clusters share one prefix (split brain)")
	fullSection        = tested("etcd is full")
	damagedSection     = tested("A snapshot is damaged")
	memorySection      = tested("Save a node's memory")
	repairSection      = tested("Memory and the log disagree")
)

// These procedures are in the guides, whose commands have no machine's prompt.
const (
	upgradeSection = "upgrade.md"
	recoverSection = "recover-etcd.md"
)

// guideSteps says how the commands begin that TestThreeHosts takes from each guide. One that ends in a newline is complete.
var guideSteps = map[string][]string{
	upgradeSection: {"apt-get ", "redoubt server upgrade --dry-run", "redoubt server upgrade\n"},
	recoverSection: {"redoubt recover --all --dry-run", "redoubt recover --all --yes"},
}

// guideCommands returns the first command of a guide for each of its steps, to be run on server a. Packages are installed on all.
func guideCommands(t *testing.T, guide string) (commands []pageCommand) {
	page := read(t, filepath.Join(testenv.Root(t), "docs", "guides", guide))
	for _, step := range guideSteps[guide] {
		begin, whole := strings.CutSuffix(step, "\n")
		rest := `[^#\n]*)`
		if whole {
			rest = `)$`
		}
		m := regexp.MustCompile(`(?m)^(?:\$ )?(` + regexp.QuoteMeta(begin) + rest).FindStringSubmatch(page)
		if m == nil {
			t.Fatalf("%s has no command that begins with %q", guide, step)
		}
		prompt := "a"
		if strings.HasPrefix(step, "apt-get ") {
			prompt = "all"
		}
		commands = append(commands, pageCommand{guide, prompt, strings.TrimSpace(m[1])})
	}
	return commands
}

// pageCommand is a line such as "a$ redoubt server ls".
type pageCommand struct{ page, prompt, line string }

var prompted = regexp.MustCompile(`^ *(\w+)\$ (.*)`)

// promptedSections returns the commands of the README and the operating pages, by heading.
func promptedSections(t *testing.T) map[string][]pageCommand {
	pages, err := filepath.Glob(filepath.Join(testenv.Root(t), "docs", "operating", "*.md"))
	check(t, err)
	all := map[string][]pageCommand{}
	for _, page := range append(pages, filepath.Join(testenv.Root(t), "README.md")) {
		heading, fenced := "", false
		for line := range strings.Lines(read(t, page)) {
			switch m := prompted.FindStringSubmatch(line); {
			case m != nil:
				all[heading] = append(all[heading], pageCommand{filepath.Base(page), m[1], m[2]})
			case strings.HasPrefix(line, "```"):
				fenced = !fenced
			case strings.HasPrefix(line, "#") && !fenced:
				heading = strings.Trim(line, "# \n")
			}
		}
	}
	return all
}

func pageCommands(t *testing.T, section string) []pageCommand {
	if guideSteps[section] != nil {
		return guideCommands(t, section)
	}
	all := promptedSections(t)[section]
	if len(all) == 0 || all[0].page != all[len(all)-1].page {
		t.Fatalf("exactly one page must have commands under %q: %v", section, all)
	}
	return all
}

// checkInstallOutput compares the output that the page shows with a real one, apart from addresses and omissions.
func checkInstallOutput(t *testing.T, printed string) {
	_, section, _ := strings.Cut(installPage(t), "# "+installSection+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	wildcards := strings.NewReplacer(`\.\.\.`, ".*", `10\.0\.0\.11`, `\S+`, regexp.QuoteMeta(endpointName), `\S+`)
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(section, -1) {
		for line := range strings.Lines(block[1]) {
			if !prompted.MatchString(line) && !regexp.MustCompile(wildcards.Replace(regexp.QuoteMeta(line))).MatchString(printed) {
				t.Errorf("the page shows %q, which was not printed", line)
			}
		}
	}
}

// upgradeCommand returns the command `redoubt upgrade VERB` as the text of upgrading.md has it.
func upgradeCommand(t *testing.T, verb string) string {
	page := read(t, filepath.Join(testenv.Root(t), "docs", "operating", "upgrading.md"))
	line := regexp.MustCompile("redoubt upgrade " + verb + " --cluster NAME[^`]*").FindString(page)
	if line == "" {
		t.Fatalf("the page has no command for %s", verb)
	}
	return strings.Replace(line, "NAME", "shop", 1)
}

func TestEveryPromptedCommandIsInATestedSection(t *testing.T) {
	for _, section := range testedSections {
		pageCommands(t, section)
	}
	for guide := range guideSteps {
		t.Log(pageCommands(t, guide))
	}
	for heading, commands := range promptedSections(t) {
		if !slices.Contains(testedSections, heading) {
			t.Errorf("TestThreeHosts does not run the commands under %q in %s", heading, commands[0].page)
		}
	}
	upgradeCommand(t, "rollback")
	upgradeCommand(t, "finalize")
}
