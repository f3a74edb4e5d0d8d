#include "CPage.h"

// The compiler puts the files into the binary, so a node needs no directory beside it. Each file below `files` has
// its three lines here; `TidyTests` looks for those that are missing.

#pragma clang diagnostic ignored "-Wc23-extensions"
#define FILE(path) { path, (const unsigned char[]) {
#define END , 0 } },

static const struct PageFile files[] = {
FILE("accounts/access-keys.js")
#embed "files/accounts/access-keys.js"
END
FILE("accounts/actions.js")
#embed "files/accounts/actions.js"
END
FILE("accounts/app-password.js")
#embed "files/accounts/app-password.js"
END
FILE("accounts/password.js")
#embed "files/accounts/password.js"
END
FILE("accounts/profile.js")
#embed "files/accounts/profile.js"
END
FILE("accounts/second-factor.js")
#embed "files/accounts/second-factor.js"
END
FILE("accounts/teams.js")
#embed "files/accounts/teams.js"
END
FILE("core/accounts.js")
#embed "files/core/accounts.js"
END
FILE("core/api.js")
#embed "files/core/api.js"
END
FILE("core/batch.js")
#embed "files/core/batch.js"
END
FILE("core/changes.js")
#embed "files/core/changes.js"
END
FILE("core/cluster.js")
#embed "files/core/cluster.js"
END
FILE("core/dom.js")
#embed "files/core/dom.js"
END
FILE("core/drive.js")
#embed "files/core/drive.js"
END
FILE("core/early-answers.js")
#embed "files/core/early-answers.js"
END
FILE("core/edges.js")
#embed "files/core/edges.js"
END
FILE("core/format.js")
#embed "files/core/format.js"
END
FILE("core/notifications.js")
#embed "files/core/notifications.js"
END
FILE("core/places.js")
#embed "files/core/places.js"
END
FILE("core/queries.js")
#embed "files/core/queries.js"
END
FILE("core/remembered.js")
#embed "files/core/remembered.js"
END
FILE("core/roles.js")
#embed "files/core/roles.js"
END
FILE("core/route.js")
#embed "files/core/route.js"
END
FILE("core/session.js")
#embed "files/core/session.js"
END
FILE("core/sharing.js")
#embed "files/core/sharing.js"
END
FILE("core/teams.js")
#embed "files/core/teams.js"
END
FILE("core/title.js")
#embed "files/core/title.js"
END
FILE("early.js")
#embed "files/early.js"
END
FILE("favicon.svg")
#embed "files/favicon.svg"
END
FILE("files/actions.js")
#embed "files/files/actions.js"
END
FILE("files/breadcrumbs.js")
#embed "files/files/breadcrumbs.js"
END
FILE("files/clipboard.js")
#embed "files/files/clipboard.js"
END
FILE("files/drag-and-drop.js")
#embed "files/files/drag-and-drop.js"
END
FILE("files/entries.js")
#embed "files/files/entries.js"
END
FILE("files/file-list.js")
#embed "files/files/file-list.js"
END
FILE("files/folder-chooser.js")
#embed "files/files/folder-chooser.js"
END
FILE("files/folder.js")
#embed "files/files/folder.js"
END
FILE("files/jobs.js")
#embed "files/files/jobs.js"
END
FILE("files/kinds.js")
#embed "files/files/kinds.js"
END
FILE("files/markdown-text.js")
#embed "files/files/markdown-text.js"
END
FILE("files/markdown.js")
#embed "files/files/markdown.js"
END
FILE("files/mass-deletions.js")
#embed "files/files/mass-deletions.js"
END
FILE("files/name-order.js")
#embed "files/files/name-order.js"
END
FILE("files/names.js")
#embed "files/files/names.js"
END
FILE("files/order.js")
#embed "files/files/order.js"
END
FILE("files/pictures.js")
#embed "files/files/pictures.js"
END
FILE("files/place-feed.js")
#embed "files/files/place-feed.js"
END
FILE("files/rename.js")
#embed "files/files/rename.js"
END
FILE("files/text.js")
#embed "files/files/text.js"
END
FILE("files/toolbar.js")
#embed "files/files/toolbar.js"
END
FILE("files/versions.js")
#embed "files/files/versions.js"
END
FILE("files/viewer.js")
#embed "files/files/viewer.js"
END
FILE("forms.css")
#embed "files/forms.css"
END
FILE("index.html")
#embed "files/index.html"
END
FILE("link.css")
#embed "files/link.css"
END
FILE("link.js")
#embed "files/link.js"
END
FILE("lists.css")
#embed "files/lists.css"
END
FILE("main.js")
#embed "files/main.js"
END
FILE("page.css")
#embed "files/page.css"
END
FILE("parts/connection-warning.js")
#embed "files/parts/connection-warning.js"
END
FILE("parts/copy-field.js")
#embed "files/parts/copy-field.js"
END
FILE("parts/dead-edge.js")
#embed "files/parts/dead-edge.js"
END
FILE("parts/dialog.js")
#embed "files/parts/dialog.js"
END
FILE("parts/form.js")
#embed "files/parts/form.js"
END
FILE("parts/grid.js")
#embed "files/parts/grid.js"
END
FILE("parts/key-help.js")
#embed "files/parts/key-help.js"
END
FILE("parts/menu.js")
#embed "files/parts/menu.js"
END
FILE("parts/new-password.js")
#embed "files/parts/new-password.js"
END
FILE("parts/notices.js")
#embed "files/parts/notices.js"
END
FILE("parts/qr-code.js")
#embed "files/parts/qr-code.js"
END
FILE("parts/role-list.js")
#embed "files/parts/role-list.js"
END
FILE("parts/selection-bar.js")
#embed "files/parts/selection-bar.js"
END
FILE("parts/selection.js")
#embed "files/parts/selection.js"
END
FILE("parts/tabs.js")
#embed "files/parts/tabs.js"
END
FILE("parts/virtual-list.js")
#embed "files/parts/virtual-list.js"
END
FILE("sharing/dialog.js")
#embed "files/sharing/dialog.js"
END
FILE("sharing/links.js")
#embed "files/sharing/links.js"
END
FILE("sharing/people.js")
#embed "files/sharing/people.js"
END
FILE("sharing/refresher.js")
#embed "files/sharing/refresher.js"
END
FILE("uploads.css")
#embed "files/uploads.css"
END
FILE("uploads/chunks.js")
#embed "files/uploads/chunks.js"
END
FILE("uploads/content.js")
#embed "files/uploads/content.js"
END
FILE("uploads/pace.js")
#embed "files/uploads/pace.js"
END
FILE("uploads/panel.js")
#embed "files/uploads/panel.js"
END
FILE("uploads/plan.js")
#embed "files/uploads/plan.js"
END
FILE("uploads/queue.js")
#embed "files/uploads/queue.js"
END
FILE("uploads/readable.js")
#embed "files/uploads/readable.js"
END
FILE("uploads/send-form.js")
#embed "files/uploads/send-form.js"
END
FILE("uploads/sources.js")
#embed "files/uploads/sources.js"
END
FILE("uploads/transfer.js")
#embed "files/uploads/transfer.js"
END
FILE("uploads/turns.js")
#embed "files/uploads/turns.js"
END
FILE("uploads/unfinished.js")
#embed "files/uploads/unfinished.js"
END
FILE("uploads/unsent-list.js")
#embed "files/uploads/unsent-list.js"
END
FILE("uploads/unsent.js")
#embed "files/uploads/unsent.js"
END
FILE("uploads/uploader.js")
#embed "files/uploads/uploader.js"
END
FILE("views/account.js")
#embed "files/views/account.js"
END
FILE("views/activity.js")
#embed "files/views/activity.js"
END
FILE("views/cluster.js")
#embed "files/views/cluster.js"
END
FILE("views/files.js")
#embed "files/views/files.js"
END
FILE("views/found.js")
#embed "files/views/found.js"
END
FILE("views/invitation.js")
#embed "files/views/invitation.js"
END
FILE("views/people.js")
#embed "files/views/people.js"
END
FILE("views/shared-by-me.js")
#embed "files/views/shared-by-me.js"
END
FILE("views/shared-with-me.js")
#embed "files/views/shared-with-me.js"
END
FILE("views/shell.js")
#embed "files/views/shell.js"
END
FILE("views/sign-in.js")
#embed "files/views/sign-in.js"
END
FILE("views/teams.js")
#embed "files/views/teams.js"
END
FILE("views/trash.js")
#embed "files/views/trash.js"
END
{ 0, 0 }
};

const struct PageFile *pageFiles(void) { return files; }
