// The views and dialogs that the first screen doesn't need. They are a second bundle; get them from `loadDeferred`.

// Makes all of the first bundle shared code, so that esbuild keeps it in one file.
import "./main.js";
// The text of styles/deferred.css. Embedding it means that no view can appear without its styles.
import styles from "deferred-styles";

const sheet = new CSSStyleSheet();
sheet.replaceSync(styles);
document.adoptedStyleSheets = [sheet];

export {confirmPassword} from "./accounts/password.js";

export {DriveViewer} from "./files/drive-viewer.js";

export {pickFolder} from "./files/folder-picker.js";

export {AccountView} from "./views/account.js";

export {BucketsView} from "./views/buckets.js";

export {openAccountMenu} from "./accounts/menu.js";

export {SetupView, setupSteps} from "./accounts/setup.js";

export {InvitationView} from "./views/invitation.js";

export {PasswordResetView} from "./views/password-reset.js";

export {ActivityView} from "./views/activity.js";

export {createTextFile, editFile, signOutAfterDrafts} from "./editing/drive-editor.js";

export {ClusterView} from "./views/cluster.js";

export {Details, showDetails} from "./files/details.js";

export {showLocks} from "./files/locks.js";

export {showVersions} from "./files/versions.js";

export {welcomePage} from "./files/welcome.js";

export {FavoritesView, RecentView, SearchView} from "./views/results.js";

export {showMassChanges} from "./files/mass-changes.js";
export {showRewind} from "./files/rewind.js";

export {PhotosView} from "./views/photos.js";
export {recordOriginal, sharedCopiesOf} from "./photos/shared-copies.js";

export {NotificationsView} from "./views/notifications.js";

export {copyInternalLink, copyLink, showFileRequest, showShareDialog} from "./sharing/share.js";

export {FileRequestsView, SharedByMeView} from "./views/shared-by-me.js";

export {FindingsView} from "./views/findings.js";
export {AllLinksView, OwnLinksView} from "./views/links.js";

export {SharedWithMeView} from "./views/shared-with-me.js";

export {SettingsView} from "./views/settings.js";

export {StorageView} from "./views/storage.js";

export {UsageView} from "./views/usage.js";

export {TeamsView} from "./views/teams.js";

export {TrashView} from "./views/trash.js";

export {twoFactorSetupPage} from "./views/two-factor-setup.js";

export {UsersView} from "./views/users.js";
