// WebApp embeds the bundled web app in the binary, so that a node needs no files next to it. The
// JavaScript and CSS are in `Sources/Web/app`. The `BundleWebApp` plugin generates `bundledFiles`
// from them during the build, and `WebUI` serves the result.

/// The web app as browsers receive it.
package enum WebApp {
    /// The text of each file by its name under `/ui/`, such as `main.js`. PNG files are in Base64.
    package static let files = bundledFiles

    /// The text of `ops/reference/openapi.yaml`, which `FilesAPI` serves.
    package static let apiDescription = bundledAPIDescription
}
