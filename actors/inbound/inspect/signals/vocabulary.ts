/**
 * The phrases by topic, in English and, more briefly, in German, French, Spanish, Portuguese, Italian and Dutch.
 * Phishing and cold offers also have some in Japanese and Chinese.
 *
 * Commas separate phrases, `/` separates the variants of a word, and `-` joins words into one variant. `0` is any digit.
 * A topic alone means nothing: `detect.ts` combines them.
 */

/** Skipped in both the text and the phrases. */
export const fillerWords =
  'a an the has have had been be is are was were will being now just very also please kindly temporarily permanently';

export const vocabulary = {
  fortune: `million/millions usd/us/u-s/united/dollars/dollar/euro/euros/pounds/gbp/eur/british/great/american,
    million one/two/three/four/five/six/seven/eight/nine hundred, united state/states dollars,
    huge/large/substantial sum/amount-of-money/fund/funds/deposit, gold bars/dust, kg/kilos of gold,
    millionen euro/dollar/us, millions d-euros/de-dollars, millones/milhões de dólares/euros, milioni di euro/dollari,
    miljoen euro/dollar, million/millions only`,

  /** Lawyers, banks and charities write these too. */
  estate: `next of kin, beneficiary/beneficiaries, inheritance/inherited,
    late/deceased husband/wife/client/father/customer/mr, widow, unclaimed/abandoned/dormant, consignment,
    compensation/compensated, overdue/contract/outstanding payment/fund/funds, bank draft,
    donate/donation/donated/donating, charity/charitable/humanitarian, cancer, barrister,
    plane/car/auto crash/accident, sum of, united nation/nations, imf/monetary-fund, central/reserve/world bank,
    atm card/visa/master/debit, your/these funds, diplomat/diplomatic,
    transfer/release/claim this/these/of money/funds, into/to your bank/nominated/private/personal account, risk free,
    god/almighty/allah, clearance/delivery/activation/processing fee/certificate, orphans/orphanage/orphanages,
    security/finance company/house/firm, erbschaft/erbe, spende/spenden, verstorbenen/verstorbener, witwe, héritage,
    défunt, veuve, faire don, suma/somme/soma de, herencia/herança/eredità/erfenis, donación/doação/donazione/donatie,
    difunto/fallecido/falecido/defunto, viuda/viúva/vedova, beneficiario, philanthropist/philanthrop/philanthropin,
    wohltätige/wohltätigkeit`,

  windfall: `trunk/consignment box/boxes, diplomatic agent/courier, scam/scammed victims/victim,
    your/said/inheritance/compensation fund, less privileged/privilege, motherless, same surname/last-name,
    foreign partner/contractor, foreigner, in/into/to/from your country, western-union/moneygram/money-gram,
    god fearing, work of god, 00 for you/me, months/weeks to live, donated/donation/donate to you,
    decided/chosen/want/wish to donate/compensate/award-you, you/stand/act as next of kin,
    dear/attention/attn/fund beneficiary, in my bank, your name/email/e-mail among/appeared/found,
    your atm card/visa/master, an sie gespendet, ihnen zu spenden, in ihrem land, dans votre pays, en su país,
    em seu país, mismo apellido, gleichen/denselben nachnamen,
    estimado/cher/lieber beneficiario/bénéficiaire/begünstigter, picked/chosen you for, geehrter begünstigter,
    zufällig ausgewählt, meines persönlichen/gesamten vermögens, receive this sum/money/fund, my late client`,

  deal: `business/investment/important/confidential/vital/funding proposal/proposition,
    lucrative/profitable business/deal/investment/transaction/offer, confidential business/deal/transaction,
    proposal/proposition for you, to you as surprise, can i trust you, investment/invest/investing in your country,
    trustworthy/reliable/honest/trusted person/individual/foreign,
    utmost/absolute confidentiality/secrecy, i-am/my-name mr/mrs/miss/barrister/sgt/capt/corporal/sir/madam/engr, your/this email/email-address still active/valid,
    something important to discuss/share/tell, important message for you, we offer/give/provide loan/loans,
    you need loan, our/wealthy investors seeking/and/who, geschäftsvorschlag, proposition d-affaires,
    propuesta/proposta de negocio/negocios, i proposal/business/deal, important business, loan offer,
    benötigen/brauchen sie ein-darlehen/einen-kredit, biete/bieten kredite/darlehen, offre de prêt, oferta de préstamo, 
    all kind/kinds/types of loan/loans, finance/fund any project/investment/viable, viable project/projects/business,
    into/in your privacy, personal proposal`,

  approach: `mutual/mutually benefit/beneficial, benefit both/us, urgent/immediate response/reply/assistance/attention,
    strictly confidential, seek/solicit/need/require/requesting your assistance/help/consent/partnership/cooperation,
    get back to-me/for, i am contacting you, reply/respond/me/soon for more/further/details,
    give/send/furnish/tell you more/full/further/with-more, not met, if you-interested/interested,
    receive/get my previous/last email/mail/message/letter, your willingness/readiness,
    project/projects funding/financing, joint venture, financial/investment consultant/broker/brokerage,
    business/investment opportunity/opportunities/relationship, i represent, high net worth,
    wait/await/waiting your/for-your response/reply, to discuss with you, kontaktieren sie mich, contactez moi,
    contácteme, beneficio mutuo, interest rate, zinssatz, für/um weitere informationen/details, interessiert sind,
    your kind assistance/consideration, 
    got/found/across your contact, my private email/e-mail, reply/write/contact-me back, trying/tried to-reach/reaching you,
    pardon/forgive me/my, apologize/apologise for-this/to-contact, introduce myself, darlehen/kredite, loan/loans at/to`,

  personalData: `full name/names, home/residential/contact/house/delivery address,
    your/direct/private phone/telephone/mobile/cell/whatsapp, occupation/profession, marital status, nationality,
    age/sex, copy of your id/passport/identity/identification/international, nearest airport,
    vollständiger/vollständigen name/namen, nom complet, nombre/nome completo, beruf/ocupación/profissão`,

  prize: `you/you-ve/email/address won, you/you-ve/email/address selected/chosen/randomly, lucky winner/winners/number,
    lottery/lotto/jackpot/powerball/sweepstakes, claim your prize/reward/winnings/free/gift/bonus/tokens,
    winning number/numbers/notification, claims/claim agent, you/you-re winner/our-winner, congratulations/congratulation/congrats,
    free spins, airdrop, exclusive reward/rewards, chance to win, short/quick survey,
    points expire/expiring today/tonight/tomorrow, eligible/qualify/qualified/entitled to-receive/you-for,
    at no cost/charge, one per household, not billed, your free/complimentary kit/gift, sie haben gewonnen,
    sie wurden ausgewählt, gewinner/gewinnen, glückwunsch/glückwünsche, freispiele, kurze/kurzen umfrage, avez gagné,
    été sélectionné, félicitations, gagnant, ganador/ganhador/vincitore/winnaar, você ganhou, hai vinto,
    sido/foi/stato seleccionado/selecionado/selezionato, felicidades/parabéns/congratulazioni/gefeliciteerd,
    lotterie/loterie/lotería, bent geselecteerd, your recent visit/experience, 00 second form/survey`,

  accountThreat: `account/mailbox/access/wallet/email/card/id/subscription/membership suspended/locked/blocked/disabled/deactivated/restricted/terminated/closed/deleted/limited/on-hold/expired,
    suspended/locked/blocked/restricted/limited/suspend/deactivate your account/access/wallet,
    account/permanent/mailbox/avoid suspension/closure/deactivation/termination/interruption,
    password expires/expired/expire/expiry/expiration/expiring/set-to-expire/about-to-expire,
    mailbox/storage/quota full/almost-full/exceeded/limit, pending/undelivered/incoming/held messages/mails/emails,
    unusual/suspicious/unauthorized activity/sign/login, lose/losing access, photos and videos deleted,
    konto/zugang/karte gesperrt/eingeschränkt/deaktiviert/wurde-gesperrt/vorübergehend, sperrung,
    compte suspendu/bloqué/été-suspendu/été-bloqué/sera, cuenta suspendida/bloqueada/ha-sido/será,
    conta bloqueada/suspensa/foi/será, bloqueio/suspensão, pontos expiram/expirando/expirar/vão,
    account/conto/stato sospeso/bloccato, geblokkeerd, placed on hold, messages/mails/emails pending,
    payment failed/declined/unsuccessful,
    利用を/利用が/アカウントを/アカウントが/アカウントは 制限/一部制限/停止/一時/ロック, 利用制限,
    不正 利用/アクセス/使用, 無効になり, 異常な, 帐户/账户/邮箱 将被/已满/异常/停用`,

  accountDemand: `verify/validate/confirm/update/reactivate/restore/unlock/upgrade/secure/connect your/my account/identity/mailbox/wallet/password/information/details/payment/billing/email,
    verify/validate/update/restore account/wallet/payment/access, keep/use same/current/my password,
    release/retrieve/recover messages/emails/mails, revalidate, verification process/required,
    recovery/seed/secret phrase, click here/below/link/button/on-link/on-button,
    bestätigen/aktualisieren/verifizieren sie, daten/konto/identität bestätigen/aktualisieren/zu,
    vérifier/confirmer/confirmez/jour votre/vos, verifique/verificar/actualice/confirme/atualize su/sus/sua/seus,
    regularize/regularizar, resgate/resgatar, verifica/aggiorna/conferma il-tuo/i-tuoi, bevestig/verifieer uw/je,
    re activate/validate, ご利用確認/本人確認, 情報を/情報の 更新/確認, 再設定, ログインして, 点击/立即 验证/升级/登录`,

  spying: `hacked/infected your, your webcam/camera, access to your device/devices, trojan/spyware/pegasus,
    recorded you, masturbating/masturbation/masturbate, adult/porn sites/websites/site,
    to/all your contacts/friends/relatives, gehackt/trojaner, ihre kamera/kontakte, piraté/hackeado,
    vos/tus/seus contacts/contactos/contatos`,

  ransom: `bitcoin/btc/litecoin/ltc/monero wallet/address/adresse, in/en/em bitcoin/bitcoins/btc, my wallet`,

  charge: `auto renewal/renewed/debit/debited, subscription/membership/plan renewed/renewal/successfully,
    charged/debited/deducted, your purchase/order, invoice/transaction id/number/no`,

  dispute: `not/didn-t authorize/authorise/make/recognize/place this, not authorized/made by you,
    to cancel/dispute/stop-this, for/get/claim/full refund, wasn-t you, to block/stop auto/renewal`,

  call: `call us/our/0/immediately, helpline/toll-free, us/team/support/desk/department at/on/immediately-at 0/000`,

  giftCard: `gift/itunes/steam/play card/cards, gutscheinkarten/geschenkkarten, cartes cadeaux, tarjetas de regalo,
    cadeaukaarten`,

  errand: `scratch, send me codes/pictures/photos/picture, reimburse you, in meeting, need favor/favour,
    need you to get/buy/purchase, keep this/it confidential/between, freirubbeln, mir die codes, moi les codes,
    los códigos`,

  transfer: `wire/bank/urgent/international/swift/sepa/ach transfer/payment,
    make/process/initiate/arrange/send/set-up payment/transfer/wire, wire/transfer funds/money/00-000/0-000/000-000,
    pay this/attached invoice, überweisung/überweisen, virement, transferencia, bonifico, overboeking/overmaken`,

  /** Haste, a deadline, secrecy, and a reason not to call. The word "confidential" alone is in many footers. */
  pressure: `urgent/urgently/asap/right-away/as-soon-as-possible/dringend/dringende/urgente,
    today/end-of-day/close-of-business/heute/aujourd-hui/hoy/hoje/oggi/vandaag,
    keep/treat this/it/this-matter confidential/as-confidential/strictly/between/quiet/to-yourself,
    not/don-t tell-anyone/discuss-this/mention-this, streng-vertraulich/vertraulich-behandeln, rester confidentiel/confidentielle,
    can-t/cannot/unable-to talk/take-calls/reached, i-am/i-m in meeting`,

  newBankDetails: `new/updated bank/banking details/account/information,
    bank/banking details/account/information changed, change/update my/our direct-deposit/bank/banking/payroll,
    neue/geänderte bankverbindung, nouveau rib/iban, nouvelles coordonnées bancaires, nueva/nova cuenta/conta bancaria,
    nuovo iban, nieuw rekeningnummer`,

  parcel: `your package/parcel/shipment, ihr/ihre/ihres paket/sendung/pakets, votre colis, su/tu paquete,
    sua/seu encomenda/pacote/objeto, tuo pacco, uw/je pakket`,

  parcelDemand: `customs/redelivery/unpaid fee/fees/duty/duties, pay shipping/delivery/fee,
    incomplete/incorrect address, confirm/update your address/delivery/shipping,
    package/parcel/delivery suspended/on-hold/pending, zollgebühren, nicht zugestellt, frais de douane,
    aduana/alfândega/alfandegária/doganali, taxa/retida/taxada, invoerrechten`,

  offer: `seo, first/0st page of google, web/website/app design/development/redesign, guest post/posts, backlinks,
    lead generation, attendees/attendee/contact list, we leading/professional manufacturer/supplier, our factory,
    bulk email/e-mail, million email/e-mail/addresses, email/mailing lists-of/database,
    b0b/targeted/verified leads/contacts/data/email/emails, email marketing/campaign/list, target audience,
    in our warehouse, 群发/群發, 代开/代開, 推广/推廣, 一条龙/一條龍, 报关/報關, 课程 大纲/背景/收益,
    your online presence/visibility, visible/ranking/rankings on google, errors on your website/site, 
    ready to-ship/for-shipping, ship/shipping globally/worldwide`,

  pitch: `send you quote/proposal/price/pricing/samples/catalog, would/if you interested,
    across/checked/reviewed/visited your website/site, price list, if not/you-not interested,
    reply with/remove/stop/no, free quote/audit/consultation/sample, 00 minute call, you interested in/to,
    like to purchase/order, your shipping address, 微信, qq, 询价/询盘/詢價, 报名/報名, may/can/shall i send,
    like me to send, 
    got/receive/received my/our email from`,

  miracle: `viagra/cialis, penis/erection/erections/erectile, no/without prescription, lose weight/00-pounds,
    weight/fat loss/burning, anti aging, horny/milf/sluts, hot/sexy/local singles/girls/women, make/earn money/extra,
    financial freedom/independence, extra/passive/residual income, home based business,
    guaranteed income/profit/returns/approval, bad/poor credit, debt free/consolidation, lowest/low mortgage/rates,
    refinance, no obligation, 000 guaranteed/free/legal, this not spam, online casino, to removed from`,

  ailment: `prostate, dementia/alzheimer/memory-loss, tinnitus, neuropathy, blood-sugar/diabetes,
    belly-fat/flab/fat-burning, joint/nerve/back/knee pain, fungus, wrinkles, erections, eyesight, weight loss`,

  hype: `simple/weird/strange/odd/second/morning/bedtime trick/ritual/hack, ancient remedy/secret/ritual, big pharma,
    doctors hate/stunned/shocked/baffled, melt/melts/burns fat/away, harvard/stanford scientists/researchers/study,
    before it/it-s taken/removed, shocking truth/discovery, watch this/short/free presentation, hidden toxin/truth,
    without pills/drugs/surgery/dieting`,

  anonymousGreeting: `dear/hello/attention/attn sir-madam/sir-ma/email/account/user, good day`,

  endearment: `dear/hello/attention/attn/greetings friend/beloved/beneficiary/winner/dear/fund,
    hi/hello my friend/dear, my dear/good friend/beloved, hello/my dearest, dearest one,
    compliments/compliment of day/season, lieber freund, cher ami, querido/caro amigo/amico`,

  office: `bank, fbi/interpol, united nations, imf, federal, ministry, barrister, western union, lottery,
    helpdesk/help-desk, billing, support/security team, compensation`,
} as const;

export type Topic = keyof typeof vocabulary;
