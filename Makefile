# `make run` and `make test` need Node.js 26.10 or newer, git and make. npm brings the compiler and the linter.
# `make integration` and `make deep` also need Go, and the programs that `make tools` installs. `make bench` needs Go, and Maelstrom for one section.
# `make laptop` and `make deep` need micromamba, which installs programs into .tools.

# npm keeps its downloads and logs in the clone.
export npm_config_cache ?= $(CURDIR)/.npm

# Without a slash, test/ would be the target.
FIND_SOURCES := find src/ test/ course/ -name node_modules -prune -o
# With their folders, whose times change when a file is removed. The list is too long for a recipe's command line.
SOURCES := $(shell $(FIND_SOURCES) \( -name '*.ts' -o -type d \) -print)
BIN := node_modules/.bin
API_TOOLS := test/docs/api-reference/node_modules/.package-lock.json
JS_TOOLS := test/system/tools/node_modules/.package-lock.json
ETCD_TOOLS := test/support/etcd/bin/.built
DEEP_TOOLS := test/support/etcd/bin/.others-built .tools/kubernetes/.installed .tools/windows/.installed

.PHONY: help run play maelstrom test tools unit integration laptop fuzz check build format scenarios rules guide api metrics theatre experiments soak deep explore exploration museum course-comparison course-mutants bench profile bench-storage torture clean

.DEFAULT_GOAL := help

##@ Start here

run: build ## run five nodes through a failover and partitions for 20 s, and check linearizability
	bin/raftwright test -w lin-kv --bin bin/lin-kv --node-count 5 --time-limit 20 --rate 100 \
	  --concurrency 4n --isolate-leader --nemesis partition --nemesis-interval 4

play: build ## start five nodes, and inject faults by hand in your browser
	bin/raftwright test --play --bin bin/lin-kv

test: $(if $(ONLY),,check) unit ## build, lint, and run the quick tests, in three minutes; ONLY=raft runs a folder or a file

maelstrom: check-node ## run every workload, and two more lin-kv presets, under the real Maelstrom, in about eight minutes; ARGS='hard ring'
	maelstrom/run $(or $(ARGS),default)

##@ Develop

build: dist/.built ## check the types, and bundle the pages' scripts and the package

format: node_modules/.package-lock.json ## format and apply safe lint fixes
	$(BIN)/biome check --write .

check: build ## run the linter, and check formatting and the types of browser code and examples
	$(BIN)/tsc -p scripts/tsconfig.browser.json
	$(BIN)/tsc -p scripts/tsconfig.examples.json
	$(BIN)/biome ci .

unit: dist/.built ## the quick tests without the linter
	node test/run.ts test $(ONLY)

clean: ## remove build output, installed tools and test results
	rm -rf .cache dist node_modules .npm .tools store test/docs/api-reference/node_modules test/system/tools/node_modules test/support/etcd/bin

help: ## show this list
	@sed -nE 's/^##@ (.*)/\1:/p; s/^([a-z-]+):.*## /  make \1	/p' $(MAKEFILE_LIST) | expand -t 26

##@ Slower tests

integration: build $(API_TOOLS) $(JS_TOOLS) $(ETCD_TOOLS) ## the slower tests, and those with etcd, Chromium or Prometheus, in about half an hour; ONLY=store
	@sh test/support/tools.sh check
	node test/run.ts integration $(ONLY)

laptop: node_modules/.package-lock.json .tools/node/.installed ## `make run` and the quick tests without root and /proc, as on a Mac; ONLY=maelstrom
	sh test/support/laptop/run.sh .tools/node make $(if $(ONLY),ONLY='$(ONLY)',run) unit

deep: build api $(JS_TOOLS) $(ETCD_TOOLS) $(DEEP_TOOLS) ## all tests, with more inputs, full model checking, Kubernetes and Wine, in about four hours; PART=store or ONLY=store/lsm
	@sh test/support/tools.sh check deep
	node test/run.ts deep $(ONLY)

tools: ## install the Debian packages that `make integration` needs; run it as root. FOR=deep adds those of `make deep`
	@sh test/support/tools.sh install $(FOR)

##@ Search for bugs

soak: check-node ## run 1,000 seeds of each of the four simulators, in about two hours; or make soak SEEDS=1..100000
	bin/raftwright simulate --seeds $(or $(SEEDS),1..1000)
	bin/raftwright simulate --seeds $(or $(SEEDS),1..200) --set settings.preVote=false --set settings.checkQuorum=false
	bin/raftwright simulate --identity --seeds $(or $(SEEDS),1..1000)
	bin/raftwright simulate --library --seeds $(or $(SEEDS),1..1000)
	bin/raftwright simulate --store --seeds $(or $(SEEDS),1..1000)

explore: check-node ## model-check small clusters exhaustively, in a few minutes; see docs/testing/exploration.md
	bin/raftwright explore

fuzz: build ## fuzz every parser with SEEDS=10000 random inputs
	FUZZ_SEEDS=$(or $(SEEDS),10000) node --test --test-concurrency=1 test/search/fuzz/*.test.ts

torture: build ## kill real nodes under load, and inject system call failures: make torture SECONDS=300
	TORTURE=$(or $(SECONDS),120) node --test --test-concurrency=1 test/persistence/torture/*.test.ts

museum: build ## mutation tests: seed known bugs one at a time, and record which tests detect them; ARGS='--nets simulation --seeds 20000'
	node test/search/museum/run.ts --write $(ARGS)

course-mutants: build ## list the mutants of the course's solutions that the grader misses; ARGS='--solution raft.ts --lines 114..144'
	node test/lab/teach/course/mutants/run.ts $(ARGS)

course-comparison: build ## count the course's seeded mistakes that a one-minute harness run detects; ARGS='--jobs 2 --only vote'
	node test/lab/teach/course/compare.ts $(ARGS)

##@ Measure

bench: build ## run all benchmarks, in about 100 minutes, and update docs/benchmarks.md; ARGS=etcd-raft runs only the README's comparison
	node test/benchmarks/run.ts $(ARGS)

bench-storage: build ## compare the write-ahead log's throughput with raw disk writes; ARGS='--dir DIR'
	node test/benchmarks/storage.ts $(ARGS)

profile: build ## take a CPU profile of a loaded cluster; ARGS='test/benchmarks/core-child.ts core 64' for a script
	node test/benchmarks/profile.ts $(ARGS)

##@ Regenerate files

scenarios: build ## regenerate the traces in test/scenarios; read the diff before you commit it
	UPDATE=1 node --test test/scenarios/scenarios.test.ts

rules: build ## regenerate test/scenarios/rules.md: each Raft rule with its function and its scenario
	UPDATE=1 node --test test/scenarios/rules.test.ts

guide: build ## regenerate the blocks of docs/learn/guide: traces, quoted code, command output
	UPDATE=1 node --test test/docs/guide/guide.integration.test.ts

theatre: build ## regenerate docs/learn/theatre/index.html: the interactive Raft visualization
	UPDATE=1 node --test test/lab/teach/theatre/page.test.ts

metrics: build ## regenerate the tables of docs/maelstrom/metrics.md: every metric that a node exports
	UPDATE=1 node --test test/maelstrom/metrics-page.test.ts

experiments: check-node ## regenerate the results in docs/learn/change-the-core.md, in five minutes
	node test/docs/experiments.ts

exploration: build ## regenerate test/lab/simulate/exploration/worlds.md: the number of states of each model
	UPDATE=1 node --test test/lab/simulate/exploration/worlds.integration.test.ts

api: docs/api/README.md ## generate the API reference in docs/api, which git ignores
docs/api/README.md: dist/.built $(API_TOOLS)
	cd test/docs/api-reference && node node_modules/typedoc/bin/typedoc --options typedoc.config.mjs \
	  --treatWarningsAsErrors --logLevel Warn --out ../../../docs/api
	@touch $@

# Files that the targets above depend on.

$(ETCD_TOOLS): test/support/etcd/build.sh test/support/etcd/go.mod test/support/etcd/go.sum test/support/etcd/handshake/main.go
	sh test/support/etcd/build.sh
	@touch $@

test/support/etcd/bin/.others-built: test/support/etcd/build-others.sh
	sh test/support/etcd/build-others.sh
	@touch $@

$(JS_TOOLS): test/system/tools/package.json test/system/tools/package-lock.json
	cd test/system/tools && npm ci --no-audit --no-fund --ignore-scripts
	@touch $@

.tools/node/.installed:
	sh test/support/conda.sh $(@D) nodejs=26
	@touch $@

.tools/kubernetes/.installed:
	sh test/support/conda.sh $(@D) kubernetes-server=1.34
	@touch $@

# Node.js 26 does not start under Debian's Wine 8.
.tools/windows/.installed:
	sh test/support/conda.sh $(@D) --platform win-64 nodejs=22 python=3.14
	@touch $@

dist/.built: node_modules/.package-lock.json $(wildcard scripts/*js) tsconfig.json $(SOURCES)
	@# The compiler keeps the output of a removed file, so a removal starts from nothing.
	@test -f $@ && xargs ls < $@ > /dev/null 2>&1 || rm -rf dist
	npm run --silent build
	@$(FIND_SOURCES) -name '*.ts' -print > $@

.PHONY: check-node
check-node:
	@command -v node > /dev/null || { echo 'raftwright needs Node.js 26.10 or newer, but found no node in PATH' >&2; exit 254; }
	@node bin/check-node.js

node_modules/.package-lock.json: package.json package-lock.json | check-node
	npm ci --no-audit --no-fund --ignore-scripts
	@touch $@

$(API_TOOLS): test/docs/api-reference/package.json test/docs/api-reference/package-lock.json
	cd test/docs/api-reference && npm ci --no-audit --no-fund
	@touch $@
