# Makes a CycloneDX document of what `go version -m -json` says of each program, with its
# SHA-256 added. The linker's own record has exactly the modules that are in the file.
def library: (.Replace // .) | "pkg:golang/\(.Path)@\(.Version | @uri)" as $purl |
  {type: "library", "bom-ref": $purl, name: .Path, version: .Version, purl: $purl};
def libraries: [{Path: "stdlib", Version: (.GoVersion | ltrimstr("go"))}, .Deps[]] | map(library);
def program: (.Main | if .Sum then . else .Version = "v\($version)" end | library) +
  {type: "application", "bom-ref": .Name, name: .Name, hashes: [{alg: "SHA-256", content: .SHA256}]};

{
  bomFormat: "CycloneDX",
  specVersion: "1.5",
  version: 1,
  metadata: {
    timestamp: (env.SOURCE_DATE_EPOCH | tonumber | todate),
    component: {type: "application", "bom-ref": "release", name: "Redoubt", version: $version}
  },
  components: (map(program) + (map(libraries[]) | unique)),
  dependencies: ([{ref: "release", dependsOn: map(.Name)}] + map({ref: .Name, dependsOn: (libraries | map(.purl))}))
}
