# A tag such as v0.1.0 publishes images and charts in this repository's registry on ghcr.io, and packages on npm.
# Nothing is published unless all tests pass on Linux, and each image has stored data on each platform.
# npm's provenance needs a public repository.
#
# npm can trust this workflow (https://docs.npmjs.com/trusted-publishers), but only for packages that exist, and a token
# can only stage a version (https://docs.npmjs.com/staged-publishing). So for a release with new packages:
# 1. Put a token that may stage into the secret NPM_TOKEN of the environment `release`. The last job stages them.
# 2. Approve them on npmjs.com, or with `npm stage approve`, in the order that the job prints.
# 3. If the job has held back packages that need them, run it again.
# 4. Name release.yml as each one's trusted publisher, allow it `npm publish`, and delete the secret.
#
# The account must own the scope @coracle. npm already has a package named `coracle`: unless the account owns that too,
# set the variable NPM_NAME to the name under which the command is published.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release
  cancel-in-progress: false

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    outputs:
      version: ${{ steps.version.outputs.version }}
      registry: ${{ steps.version.outputs.registry }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: version
        name: The tag is the version of the packages
        run: |
          version=$(node -p 'require("./package.json").version')
          test "v$version" = "$GITHUB_REF_NAME" || { echo "::error::$GITHUB_REF_NAME is not v$version"; exit 1; }
          echo "version=$version" >>"$GITHUB_OUTPUT"
          echo "registry=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"

  tests:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml

  images:
    needs: [check, tests]
    runs-on: ubuntu-24.04
    # Eight images for two platforms, one of them emulated.
    timeout-minutes: 150
    environment: release
    permissions:
      contents: read
      packages: write
    env:
      REGISTRY: ${{ needs.check.outputs.registry }}
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          package-manager-cache: false
      - name: Let Docker run programs of arm64
        run: sudo apt-get update -qq && sudo apt-get install -y -qq --no-install-recommends qemu-user-static
      # The builder keeps these layers, so they are the ones that it pushes.
      - name: Build each image for each platform, and have it store data
        run: |
          docker buildx create --use
          for arch in amd64 arm64; do
            node scripts/images.mjs --bake --arch "$arch" --registry localhost/trial --tag "$arch" >plan.json
            docker buildx bake --file plan.json --load
            commands=$(jq -er '.group.default.targets[]' plan.json)
            for command in $commands; do
              run=(docker run --rm --pull never --platform "linux/$arch" --network none --read-only --tmpfs /tmp)
              "${run[@]}" "localhost/trial/$command:$arch" --version | grep -F "$VERSION"
              "${run[@]}" --volume "$PWD/scripts/release/images/try.sh:/try.sh:ro" --entrypoint sh \
                "localhost/trial/$command:$arch" /try.sh "$command"
            done
          done
      - name: Log in
        run: echo "$TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
        env:
          TOKEN: ${{ github.token }}
      - name: Push, with provenance and a list of what is inside
        run: |
          node scripts/images.mjs --bake --registry "$REGISTRY" --tag "$VERSION" >plan.json
          docker buildx bake --file plan.json --push --provenance=mode=max --sbom=true

  charts:
    needs: [check, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    environment: release
    permissions:
      contents: read
      packages: write
    env:
      REGISTRY: ${{ needs.check.outputs.registry }}
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          package-manager-cache: false
      - run: npm run build
      - name: Log in
        run: echo "$TOKEN" | helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
        env:
          TOKEN: ${{ github.token }}
      - name: Make and push
        run: |
          node scripts/charts.mjs --registry "$REGISTRY" --version "$VERSION"
          for chart in dist/charts/*/; do helm package "$chart" --destination packed; done
          for chart in packed/*.tgz; do helm push "$chart" "oci://$REGISTRY/charts"; done

  # Last, because a version on npm can never be replaced.
  packages:
    needs: charts
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    environment: release
    permissions:
      contents: read
      # npm identifies the workflow by this token, and signs where the packages come from.
      id-token: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
          package-manager-cache: false
      - run: npm run build
      - run: node scripts/publish.mjs --provenance
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
          NPM_NAME: ${{ vars.NPM_NAME }}
